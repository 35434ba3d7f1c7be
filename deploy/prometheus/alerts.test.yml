# Tests of alerts.yml: `promtool test rules alerts.test.yml`.
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - name: a healthy cluster causes no alert
    interval: 30s
    input_series:
      - { series: 'router_hosts_node_up{instance="attic", node="cellar"}', values: "1x240" }
      - { series: 'router_hosts_has_quorum{instance="attic"}', values: "1x240" }
      - { series: 'router_hosts_spare_voters{instance="attic"}', values: "1x240" }
      - { series: 'router_hosts_file_late_seconds{instance="attic"}', values: "0x240" }
      - { series: 'router_hosts_hook_failing{instance="attic", hook="reload"}', values: "0x240" }
      - { series: 'router_hosts_resolver_wrong_seconds{instance="attic"}', values: "0x240" }
      - { series: 'router_hosts_states_differ{instance="attic"}', values: "0x240" }
      - { series: 'router_hosts_disk_space_low{instance="attic"}', values: "0x240" }
      - { series: 'router_hosts_clock_offset_seconds{instance="attic", node="cellar"}', values: "-2x240" }
      - { series: 'router_hosts_certificate_end_timestamp_seconds{instance="attic", which="node"}', values: "9000000x240" }
      - { series: 'process_start_time_seconds{job="router-hosts", instance="attic"}', values: "1x240" }
    alert_rule_test:
      - { eval_time: 2h, alertname: RouterHostsNodeDown, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsNoQuorum, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsNotMonitored, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsNoSpareVoter, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsFileLate, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsHookFailing, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsResolverWrong, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsStatesDiffer, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsClockWrong, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsCertificateEnds, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsDiskFull, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsRestarts, exp_alerts: [] }

  - name: a node without quorum is no witness against the others
    interval: 30s
    input_series:
      - { series: 'router_hosts_has_quorum{instance="a1"}', values: "1x40" }
      - { series: 'router_hosts_has_quorum{instance="b1"}', values: "0x40" }
      - { series: 'router_hosts_node_up{instance="a1", node="b1"}', values: "0x40" }
      - { series: 'router_hosts_node_up{instance="b1", node="a1"}', values: "0x40" }
      - { series: 'router_hosts_backup_missing{instance="a1"}', values: "0x40" }
      - { series: 'router_hosts_backup_missing{instance="b1"}', values: "1x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RouterHostsBackupMissing, exp_alerts: [] }
      - eval_time: 10m
        alertname: RouterHostsNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, node: b1 }
            exp_annotations: { summary: "b1 does not answer the other nodes" }

  - name: each alert fires after its time
    interval: 30s
    input_series:
      - { series: 'router_hosts_node_up{instance="attic", node="cellar"}', values: "0x240" }
      - { series: 'router_hosts_has_quorum{instance="attic"}', values: "0x20 1x220" }
      - { series: 'router_hosts_spare_voters{instance="attic"}', values: "0x240" }
      - { series: 'router_hosts_file_late_seconds{instance="attic"}', values: "0+30x240" }
      - { series: 'router_hosts_hook_failing{instance="attic", hook="reload"}', values: "1x240" }
      - { series: 'router_hosts_resolver_wrong_seconds{instance="attic"}', values: "5+30x240" }
      - { series: 'router_hosts_states_differ{instance="attic"}', values: "1x240" }
      - { series: 'router_hosts_disk_space_low{instance="attic"}', values: "1x240" }
      - { series: 'router_hosts_clock_offset_seconds{instance="attic", node="cellar"}', values: "-400x240" }
      - { series: 'router_hosts_certificate_end_timestamp_seconds{instance="attic", which="node"}', values: "1000000x240" }
      - { series: 'router_hosts_flush_seconds_bucket{instance="attic", le="0.5"}', values: "0x240" }
      - { series: 'router_hosts_flush_seconds_bucket{instance="attic", le="1"}', values: "0+10x240" }
      - { series: 'router_hosts_flush_seconds_bucket{instance="attic", le="+Inf"}', values: "0+10x240" }
      - { series: 'process_start_time_seconds{job="router-hosts", instance="attic"}', values: "0+1x240" }
    alert_rule_test:
      - { eval_time: 14m, alertname: RouterHostsNodeDown, exp_alerts: [] }
      - eval_time: 16m
        alertname: RouterHostsNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, node: cellar }
            exp_annotations: { summary: "cellar does not answer the other nodes" }
      - eval_time: 2m
        alertname: RouterHostsNoQuorum
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "Hosts cannot be changed: the cluster has no quorum" }
      - { eval_time: 60m, alertname: RouterHostsNoSpareVoter, exp_alerts: [] }
      - eval_time: 90m
        alertname: RouterHostsNoSpareVoter
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "If another node fails, hosts cannot be changed" }
      - { eval_time: 1m, alertname: RouterHostsFileLate, exp_alerts: [] }
      - eval_time: 4m
        alertname: RouterHostsFileLate
        exp_alerts:
          - exp_labels: { severity: critical, instance: attic }
            exp_annotations: { summary: "The hosts file of attic lacks changes" }
      - eval_time: 11m
        alertname: RouterHostsHookFailing
        exp_alerts:
          - exp_labels: { severity: warning, instance: attic, hook: reload }
            exp_annotations: { summary: "The hook reload of attic fails" }
      - { eval_time: 1m, alertname: RouterHostsResolverWrong, exp_alerts: [] }
      - eval_time: 3m
        alertname: RouterHostsResolverWrong
        exp_alerts:
          - exp_labels: { severity: critical, instance: attic }
            exp_annotations: { summary: "The resolver of attic does not answer from the hosts file" }
      - eval_time: 1m
        alertname: RouterHostsStatesDiffer
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "Nodes have different hosts at the same revision" }
      - eval_time: 6m
        alertname: RouterHostsClockWrong
        exp_alerts:
          - exp_labels: { severity: warning, node: cellar }
            exp_annotations: { summary: "The clock of cellar differs from another one by more than 5 minutes" }
      - eval_time: 1m
        alertname: RouterHostsCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, instance: attic, which: node }
            exp_annotations: { summary: "The certificate of attic expires in less than 30 days" }
      - eval_time: 30m
        alertname: RouterHostsSlowDisk
        exp_alerts:
          - exp_labels: { severity: warning, instance: attic }
            exp_annotations: { summary: "Flushes on attic take more than 0.5 s" }
      - eval_time: 3m
        alertname: RouterHostsDiskFull
        exp_alerts:
          - exp_labels: { severity: warning, instance: attic }
            exp_annotations: { summary: "The disk of attic is nearly full" }
      - eval_time: 1h
        alertname: RouterHostsRestarts
        exp_alerts:
          - exp_labels: { severity: warning, instance: attic, job: router-hosts }
            exp_annotations: { summary: "attic has restarted three times within an hour" }

  - name: the loss of all nodes is an alert
    interval: 30s
    input_series:
      - { series: 'router_hosts_has_quorum{instance="attic"}', values: "1x10 stale" }
    alert_rule_test:
      - { eval_time: 9m, alertname: RouterHostsNotMonitored, exp_alerts: [] }
      - eval_time: 11m
        alertname: RouterHostsNotMonitored
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "No node answers Prometheus" }

  - name: targets and names that go down are alerts, and replicas are none
    interval: 30s
    input_series:
      - { series: 'router_hosts_is_leader{instance="attic"}', values: "1x60" }
      - { series: 'router_hosts_is_leader{instance="cellar"}', values: "0x60" }
      - { series: 'router_hosts_names_down{instance="attic"}', values: "0x19 1x40" }
      - { series: 'router_hosts_names_down{instance="cellar"}', values: "1x60" }
      - { series: 'router_hosts_target_up{instance="attic", address="10.0.0.7", check="tcp:5432"}', values: "1x9 0x50" }
      - { series: 'router_hosts_target_up{instance="attic", address="10.0.0.8", check="http:8008/primary"}', values: "0x60" }
      - { series: 'router_hosts_target_passing{instance="attic", address="10.0.0.7", check="tcp:5432"}', values: "1x9 0x50" }
      # It only waits for its return.
      - { series: 'router_hosts_target_up{instance="attic", address="10.0.0.9", check="tcp:443"}', values: "0x60" }
      - { series: 'router_hosts_target_passing{instance="attic", address="10.0.0.9", check="tcp:443"}', values: "0x3 1x56" }
    alert_rule_test:
      - { eval_time: 9m, alertname: RouterHostsNameDown, exp_alerts: [] }
      - eval_time: 10m
        alertname: RouterHostsNameDown
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "A failover name has no healthy address: run router-hosts failover show" }
      - { eval_time: 4m, alertname: RouterHostsTargetFell, exp_alerts: [] }
      - eval_time: 5m
        alertname: RouterHostsTargetFell
        exp_alerts:
          - exp_labels: { severity: info, address: 10.0.0.7, check: "tcp:5432" }
            exp_annotations: { summary: "10.0.0.7 has begun to fail tcp:5432, so its names may have moved" }
      - { eval_time: 16m, alertname: RouterHostsTargetFell, exp_alerts: [] }
      - { eval_time: 9m, alertname: RouterHostsTargetDown, exp_alerts: [] }
      - eval_time: 10m
        alertname: RouterHostsTargetDown
        exp_alerts:
          - exp_labels: { severity: warning, address: 10.0.0.7, check: "tcp:5432" }
            exp_annotations: { summary: "10.0.0.7 fails tcp:5432" }
  - input_series:
      - { series: 'router_hosts_backup_missing{instance="attic"}', values: "0x4 1x20" }
    interval: 1m
    alert_rule_test:
      - { eval_time: 9m, alertname: RouterHostsBackupMissing, exp_alerts: [] }
      - eval_time: 10m
        alertname: RouterHostsBackupMissing
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "The daily backup has ended: run router-hosts backup schedule" }

  - name: each side of a cut alerts by its own verdicts
    interval: 1m
    input_series:
      - { series: 'router_hosts_is_leader{instance="a1"}', values: "1x30" }
      - { series: 'router_hosts_deciding_alone{instance="b1"}', values: "0x3 1x26" }
      - { series: 'router_hosts_names_down{instance="a1"}', values: "0x30" }
      - { series: 'router_hosts_names_down{instance="b1"}', values: "0x4 1x25" }
      - { series: 'router_hosts_target_up{instance="a1", address="10.2.0.21", check="tcp:443", site="berlin"}', values: "1x4 0x25" }
      - { series: 'router_hosts_target_up{instance="a1", address="10.2.0.21", check="tcp:443", site="paris"}', values: "1x30" }
      - { series: 'router_hosts_target_up{instance="b1", address="10.2.0.21", check="tcp:443", site="berlin"}', values: "1x30" }
      - { series: 'router_hosts_target_up{instance="b1", address="10.2.0.21", check="tcp:443", site="paris"}', values: "1x4 0x25" }
      - { series: 'router_hosts_target_drained{instance="a1", address="10.2.0.21", check="tcp:443", site="paris"}', values: "0x30" }
    alert_rule_test:
      - { eval_time: 4m, alertname: RouterHostsNameDown, exp_alerts: [] }
      - eval_time: 5m
        alertname: RouterHostsNameDown
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "A failover name has no healthy address: run router-hosts failover show" }
      - eval_time: 5m
        alertname: RouterHostsTargetFell
        exp_alerts:
          - exp_labels: { severity: info, address: 10.2.0.21, check: "tcp:443", site: berlin }
            exp_annotations: { summary: "10.2.0.21 has begun to fail tcp:443 for the nodes of berlin, so its names may have moved" }
          - exp_labels: { severity: info, address: 10.2.0.21, check: "tcp:443", site: paris }
            exp_annotations: { summary: "10.2.0.21 has begun to fail tcp:443 for the nodes of paris, so its names may have moved" }
      - { eval_time: 16m, alertname: RouterHostsTargetFell, exp_alerts: [] }
      - eval_time: 10m
        alertname: RouterHostsTargetDown
        exp_alerts:
          - exp_labels: { severity: warning, address: 10.2.0.21, check: "tcp:443", site: berlin }
            exp_annotations: { summary: "10.2.0.21 fails tcp:443 for the nodes of berlin" }
          - exp_labels: { severity: warning, address: 10.2.0.21, check: "tcp:443", site: paris }
            exp_annotations: { summary: "10.2.0.21 fails tcp:443 for the nodes of paris" }

  - name: a drained address causes no alert until it is resumed and stays down
    interval: 1m
    input_series:
      - { series: 'router_hosts_is_leader{instance="a1"}', values: "1x30" }
      - { series: 'router_hosts_target_up{instance="a1", address="10.0.0.7", check="tcp:443"}', values: "1x4 0x25" }
      - { series: 'router_hosts_target_drained{instance="a1", address="10.0.0.7", check="tcp:443"}', values: "0x2 1x8 0x18" }
    alert_rule_test:
      - { eval_time: 5m, alertname: RouterHostsTargetFell, exp_alerts: [] }
      - { eval_time: 11m, alertname: RouterHostsTargetDown, exp_alerts: [] }
      - { eval_time: 12m, alertname: RouterHostsTargetFell, exp_alerts: [] }
      - eval_time: 17m
        alertname: RouterHostsTargetDown
        exp_alerts:
          - exp_labels: { severity: warning, address: 10.0.0.7, check: "tcp:443" }
            exp_annotations: { summary: "10.0.0.7 fails tcp:443" }

  - name: the followers count while the leader is not scraped, which is an alert
    interval: 1m
    input_series:
      - { series: 'up{job="router-hosts", instance="a1"}', values: "1x2 0x17" }
      - { series: 'up{job="router-hosts", instance="a2"}', values: "1x20" }
      - { series: 'up{job="other", instance="printer"}', values: "0x20" }
      - { series: 'router_hosts_is_leader{instance="a1"}', values: "1x2 stale" }
      - { series: 'router_hosts_is_leader{instance="a2"}', values: "0x20" }
      - { series: 'router_hosts_deciding_alone{instance="b1"}', values: "1x20" }
      - { series: 'router_hosts_names_down{instance="a1"}', values: "0x2 stale" }
      - { series: 'router_hosts_names_down{instance="a2"}', values: "0x3 1x16" }
      - { series: 'router_hosts_names_down{instance="b1"}', values: "0x20" }
      - { series: 'router_hosts_target_up{instance="a2", address="10.0.0.7", check="http:80/", name="a.lan"}', values: "1x3 0x16" }
    alert_rule_test:
      - { eval_time: 3m, alertname: RouterHostsNameDown, exp_alerts: [] }
      - eval_time: 4m
        alertname: RouterHostsNameDown
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "A failover name has no healthy address: run router-hosts failover show" }
      - { eval_time: 7m, alertname: RouterHostsNodeNotScraped, exp_alerts: [] }
      - eval_time: 9m
        alertname: RouterHostsNodeNotScraped
        exp_alerts:
          - exp_labels: { severity: warning, job: router-hosts, instance: a1 }
            exp_annotations: { summary: "a1 does not answer Prometheus" }
      - eval_time: 10m
        alertname: RouterHostsTargetDown
        exp_alerts:
          - exp_labels: { severity: warning, address: 10.0.0.7, check: "http:80/", name: a.lan }
            exp_annotations: { summary: "10.0.0.7 fails http:80/ of a.lan" }

  - name: a router fails only if all nodes say so
    interval: 30s
    input_series:
      - { series: 'router_hosts_router_failing{instance="attic", name="hall"}', values: "1x40" }
      - { series: 'router_hosts_router_failing{instance="cellar", name="hall"}', values: "0x20 1x19" }
    alert_rule_test:
      - { eval_time: 15m, alertname: RouterHostsRouterFailing, exp_alerts: [] }
      - eval_time: 16m
        alertname: RouterHostsRouterFailing
        exp_alerts:
          - exp_labels: { severity: warning, name: hall }
            exp_annotations: { summary: "The router hall is wrong or silent, or has no node: run router-hosts status" }
