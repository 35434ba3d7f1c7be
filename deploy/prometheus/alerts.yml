# Alert rules for Prometheus. docs/operate/monitoring.md has the scrape configuration.
# alerts.test.yml tests them: `promtool test rules alerts.test.yml`.
groups:
  - name: router-hosts
    rules:
      - record: router_hosts:problem
        # A node without quorum misses all others, so it counts only if no node has quorum.
        expr: |
          max by (code, subject, severity, cause) (
            router_hosts_problem unless on (instance) (router_hosts_has_quorum == 0 and on () router_hosts_has_quorum == 1)
          )
      - alert: RouterHostsProblem
        # It has the severity of the problem. Consequences and the rules below are left out.
        expr: router_hosts:problem{severity=~"error|warning", cause="", code!~"NAME_DOWN|NAME_MOVED"}
        for: 2m
        annotations:
          summary: "{{ $labels.code }}{{ with $labels.subject }} of {{ . }}{{ end }}: run router-hosts status"
      - alert: RouterHostsNameDown
        # A site that is cut off still answers its devices. A planned switchover has the severity info.
        expr: max by (subject) (router_hosts_problem{code="NAME_DOWN", severity!="info"})
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.subject }} has no healthy answer: run router-hosts failover show"
      - alert: RouterHostsNameMoved
        expr: max by (subject) (router_hosts_problem{code="NAME_MOVED", severity!="info"})
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.subject }} is on a standby: run router-hosts failover show"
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
      - alert: RouterHostsRestarts
        expr: changes(process_start_time_seconds{job="router-hosts"}[1h]) >= 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has restarted three times within an hour"
