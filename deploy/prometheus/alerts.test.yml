# Tests of alerts.yml: `promtool test rules alerts.test.yml`.
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - name: a healthy cluster and planned maintenance cause no alert
    interval: 30s
    input_series:
      - { series: 'router_hosts_has_quorum{instance="a1"}', values: "1x240" }
      - { series: 'router_hosts_spare_voters{instance="a1"}', values: "1x240" }
      - { series: 'up{job="router-hosts", instance="a1"}', values: "1x240" }
      - { series: 'process_start_time_seconds{job="router-hosts", instance="a1"}', values: "1x240" }
      - { series: 'router_hosts_problem{instance="a1", code="NAME_DOWN", subject="db.lan", severity="info", cause=""}', values: "1x240" }
      - { series: 'router_hosts_problem{instance="a1", code="NAME_MOVED", subject="www.lan", severity="info", cause=""}', values: "1x240" }
      - { series: 'router_hosts_problem{instance="a1", code="ADDRESS_DOWN", subject="10.0.0.7", severity="info", cause=""}', values: "1x240" }
    alert_rule_test:
      - { eval_time: 2h, alertname: RouterHostsProblem, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsNameDown, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsNameMoved, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsNoQuorum, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsNotMonitored, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsNodeNotScraped, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsNoSpareVoter, exp_alerts: [] }
      - { eval_time: 2h, alertname: RouterHostsRestarts, exp_alerts: [] }
  - name: a cut link is one alert
    interval: 30s
    input_series:
      - { series: 'router_hosts_has_quorum{instance="a1"}', values: "1x20" }
      - { series: 'router_hosts_has_quorum{instance="w"}', values: "1x20" }
      - { series: 'router_hosts_problem{instance="a1", code="LINK_CUT", subject="berlin and paris", severity="error", cause=""}', values: "1x20" }
      - { series: 'router_hosts_problem{instance="w", code="LINK_CUT", subject="berlin and paris", severity="error", cause=""}', values: "1x20" }
      - { series: 'router_hosts_problem{instance="w", code="ANSWER_FAILS", subject="paris", severity="warning", cause="LINK_CUT"}', values: "1x20" }
    alert_rule_test:
      - { eval_time: 1m, alertname: RouterHostsProblem, exp_alerts: [] }
      - eval_time: 3m
        alertname: RouterHostsProblem
        exp_alerts:
          - exp_labels: { code: LINK_CUT, subject: berlin and paris, severity: error }
            exp_annotations: { summary: "LINK_CUT of berlin and paris: run router-hosts status" }
  - name: a node that is cut off reports only its failover names
    interval: 30s
    input_series:
      - { series: 'router_hosts_has_quorum{instance="a1"}', values: "1x20" }
      - { series: 'router_hosts_has_quorum{instance="b1"}', values: "0x20" }
      - { series: 'router_hosts_problem{instance="a1", code="NODE_SILENT", subject="b1", severity="error", cause=""}', values: "1x20" }
      - { series: 'router_hosts_problem{instance="b1", code="NO_MAJORITY", subject="", severity="critical", cause=""}', values: "1x20" }
      - { series: 'router_hosts_problem{instance="b1", code="DECIDES_ALONE", subject="b1", severity="error", cause=""}', values: "1x20" }
      - { series: 'router_hosts_problem{instance="b1", code="NAME_DOWN", subject="db.lan", severity="warning", cause=""}', values: "1x20" }
      - { series: 'router_hosts_problem{instance="b1", code="NAME_MOVED", subject="www.lan", severity="warning", cause="ADDRESS_DOWN"}', values: "1x20" }
    alert_rule_test:
      - { eval_time: 3m, alertname: RouterHostsNoQuorum, exp_alerts: [] }
      - eval_time: 3m
        alertname: RouterHostsProblem
        exp_alerts:
          - exp_labels: { code: NODE_SILENT, subject: b1, severity: error }
            exp_annotations: { summary: "NODE_SILENT of b1: run router-hosts status" }
      - eval_time: 0m
        alertname: RouterHostsNameDown
        exp_alerts:
          - exp_labels: { subject: db.lan, severity: critical }
            exp_annotations: { summary: "db.lan has no healthy answer: run router-hosts failover show" }
      - eval_time: 0m
        alertname: RouterHostsNameMoved
        exp_alerts:
          - exp_labels: { subject: www.lan, severity: warning }
            exp_annotations: { summary: "www.lan is on a standby: run router-hosts failover show" }
  - name: without any quorum, the problems of the remaining node count
    interval: 30s
    input_series:
      - { series: 'router_hosts_has_quorum{instance="b1"}', values: "0x20" }
      - { series: 'router_hosts_problem{instance="b1", code="RESOLVER_WRONG", subject="b1", severity="error", cause=""}', values: "1x20" }
    alert_rule_test:
      - eval_time: 2m
        alertname: RouterHostsNoQuorum
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "Hosts cannot be changed: the cluster has no quorum" }
      - eval_time: 3m
        alertname: RouterHostsProblem
        exp_alerts:
          - exp_labels: { code: RESOLVER_WRONG, subject: b1, severity: error }
            exp_annotations: { summary: "RESOLVER_WRONG of b1: run router-hosts status" }
  - name: no node answers Prometheus
    interval: 30s
    input_series:
      - { series: 'up{job="router-hosts", instance="a1"}', values: "0x20" }
    alert_rule_test:
      - eval_time: 6m
        alertname: RouterHostsNotMonitored
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "No node answers Prometheus" }
      - eval_time: 6m
        alertname: RouterHostsNodeNotScraped
        exp_alerts:
          - exp_labels: { job: router-hosts, instance: a1, severity: warning }
            exp_annotations: { summary: "a1 does not answer Prometheus" }
  - name: a node restarts again and again, and no other may fail
    interval: 30s
    input_series:
      - { series: 'router_hosts_has_quorum{instance="a1"}', values: "1x240" }
      - { series: 'router_hosts_spare_voters{instance="a1"}', values: "0x240" }
      - { series: 'process_start_time_seconds{job="router-hosts", instance="a1"}', values: "1 2 3 4x10" }
    alert_rule_test:
      - eval_time: 3m
        alertname: RouterHostsRestarts
        exp_alerts:
          - exp_labels: { job: router-hosts, instance: a1, severity: warning }
            exp_annotations: { summary: "a1 has restarted three times within an hour" }
      - eval_time: 61m
        alertname: RouterHostsNoSpareVoter
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "If another node fails, hosts cannot be changed" }
