# Alert rules for Prometheus. docs/operate/monitoring.md has the scrape configuration.
# alerts.test.yml tests them: `promtool test rules alerts.test.yml`.
groups:
  - name: router-hosts
    rules:
      - alert: RouterHostsNodeDown
        # As long as a node with quorum does not reach it. A node that is cut off misses all others.
        expr: min by (node) (router_hosts_node_up and on (instance) router_hosts_has_quorum == 1) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} does not answer the other nodes"
      - alert: RouterHostsNoQuorum
        expr: max(router_hosts_has_quorum) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Hosts cannot be changed: the cluster has no quorum"
      - alert: RouterHostsNotMonitored
        # All other rules need the metrics of at least one node.
        expr: absent(router_hosts_has_quorum)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No node answers Prometheus"
      - alert: RouterHostsNodeNotScraped
        # Most rules about a node need its own metrics.
        expr: up{job="router-hosts"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"
      - alert: RouterHostsNoSpareVoter
        # One node alone never has one, nor have two without a tiebreaker: remove this rule there.
        expr: max(router_hosts_spare_voters) == 0 and max(router_hosts_has_quorum) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "If another node fails, hosts cannot be changed"
      - alert: RouterHostsFileLate
        expr: router_hosts_file_late_seconds > 30
        for: 90s
        labels: { severity: critical }
        annotations:
          summary: "The hosts file of {{ $labels.instance }} lacks changes"
      - alert: RouterHostsHookFailing
        expr: router_hosts_hook_failing == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The hook {{ $labels.hook }} of {{ $labels.instance }} fails"
      - alert: RouterHostsResolverWrong
        expr: router_hosts_resolver_wrong_seconds > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The resolver of {{ $labels.instance }} does not answer from the hosts file"
      - alert: RouterHostsRouterFailing
        # A node that is cut off from the site of a router sees no node there, so all nodes must agree.
        expr: min by (name) (router_hosts_router_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The router {{ $labels.name }} is wrong or silent, or has no node: run router-hosts status"
      - alert: RouterHostsStatesDiffer
        expr: max(router_hosts_states_differ) == 1
        labels: { severity: critical }
        annotations:
          summary: "Nodes have different hosts at the same revision"
      - alert: RouterHostsClockWrong
        expr: max by (node) (abs(router_hosts_clock_offset_seconds)) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.node }} differs from another one by more than 5 minutes"
      - alert: RouterHostsCertificateEnds
        expr: router_hosts_certificate_end_timestamp_seconds - time() < 30 * 24 * 3600
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in less than 30 days"
      - alert: RouterHostsSlowDisk
        expr: histogram_quantile(0.99, rate(router_hosts_flush_seconds_bucket[10m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Flushes on {{ $labels.instance }} take more than 0.5 s"
      - alert: RouterHostsDiskFull
        expr: router_hosts_disk_space_low == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
      - alert: RouterHostsRestarts
        expr: changes(process_start_time_seconds{job="router-hosts"}[1h]) >= 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has restarted three times within an hour"
      - alert: RouterHostsBackupMissing
        # A node that is cut off does not learn of new backups.
        expr: max(router_hosts_backup_missing unless on (instance) router_hosts_has_quorum == 0) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The daily backup has ended: run router-hosts backup schedule"
      - record: router_hosts:deciding
        # The leader has the newest verdicts, and a node that is cut off has its own.
        expr: router_hosts_is_leader == 1 or router_hosts_deciding_alone == 1
      - record: router_hosts:target_up
        # Without the metrics of a deciding node that has the target, those of the followers count.
        expr: |
          min by (address, check, name, site) (router_hosts_target_up and on (instance) router_hosts:deciding)
          or max by (address, check, name, site) (router_hosts_target_up)
      - record: router_hosts:target_passing
        expr: |
          min by (address, check, name, site) (router_hosts_target_passing and on (instance) router_hosts:deciding)
          or max by (address, check, name, site) (router_hosts_target_passing)
      - alert: RouterHostsNameDown
        # Without the metrics of a leader, those of all nodes count.
        expr: |
          max(
            (router_hosts_names_down and on (instance) router_hosts:deciding)
            or (router_hosts_names_down unless on () router_hosts_is_leader == 1)
          ) > 0
        labels: { severity: critical }
        annotations:
          summary: "A failover name has no healthy address: run router-hosts failover show"
      - alert: RouterHostsTargetFell
        # A resumed address can still wait for its verdict.
        expr: |
          router_hosts:target_up == 0 and max_over_time(router_hosts:target_up[10m]) == 1
          unless on (address, check, name, site) max_over_time(router_hosts_target_drained[2m]) == 1
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.address }} has begun to fail {{ $labels.check }}{{ with $labels.name }} of {{ . }}{{ end }}{{ with $labels.site }} for the nodes of {{ . }}{{ end }}, so its names may have moved"
      - alert: RouterHostsTargetDown
        # Replicas always fail the check of an elected name: add such checks to the pattern.
        expr: |
          router_hosts:target_up{check!~".*/primary"} == 0
          unless on (address, check, name, site) router_hosts_target_drained == 1
          unless router_hosts:target_passing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.address }} fails {{ $labels.check }}{{ with $labels.name }} of {{ . }}{{ end }}{{ with $labels.site }} for the nodes of {{ . }}{{ end }}"
