# The names come first, because the resolver's settings depend on their domains.
- name: Apply the names
  ansible.builtin.command:
    cmd: router-hosts apply - --wait=published --format=json
    stdin: "{{ lookup('ansible.builtin.file', router_hosts_names_file) }}"
  run_once: true
  register: router_hosts_apply
  changed_when: router_hosts_apply.rc == 0 and (router_hosts_apply.stdout | from_json).changed
  when: router_hosts_names_file | length > 0

- name: Show the warnings about the names
  vars:
    router_hosts_report: "{{ router_hosts_apply.stdout | from_json }}"
    # Connecting the resolver turns on the built-in DNS server.
    router_hosts_passing: "{{ ['NO_PORT'] if router_hosts_resolver | length > 0 else [] }}"
    router_hosts_warnings: >-
      {{ router_hosts_report.warnings | default([]) + router_hosts_report.failover_warnings | default([])
         + router_hosts_report.resolver_warnings | default([]) | rejectattr('cause', 'in', router_hosts_passing) | map(attribute='message') | list }}
  ansible.builtin.debug:
    msg: "{{ router_hosts_warnings }}"
  run_once: true
  when:
    - router_hosts_apply is not skipped
    - router_hosts_warnings | length > 0

- name: Prepare Unbound
  ansible.builtin.include_tasks: unbound.yml
  when: router_hosts_resolver == 'unbound' and 'unbound' in router_hosts_resolver_packages and router_hosts_vip | length > 0

- name: See whether the resolver is connected already
  vars:
    router_hosts_setup: "{{ router_hosts_init if router_hosts_join is skipped else router_hosts_join }}"
    router_hosts_node: >-
      {{ (router_hosts_status.stdout | from_json).nodes | selectattr('name', 'eq', (router_hosts_setup.stdout | from_json).name) | first }}
  ansible.builtin.set_fact:
    router_hosts_was_connected: "{{ router_hosts_node.resolver | default(none) is not none }}"

- name: Connect the resolver
  ansible.builtin.command:
    argv: >-
      {{ ['router-hosts', 'dns', 'connect', router_hosts_resolver, '--apply', '--entries', router_hosts_entries, '--format=json']
         + router_hosts_connect_options }}
  throttle: 1
  register: router_hosts_connect
  changed_when: router_hosts_connect.rc == 0 and (router_hosts_connect.stdout | from_json).changed
  when: router_hosts_resolver | length > 0

- name: Share the virtual IP
  ansible.builtin.command:
    argv: "{{ ['router-hosts', 'vip', 'add', router_hosts_vip, '--if-not-exists', '--format=json'] + router_hosts_vip_options }}"
  throttle: 1
  register: router_hosts_share
  changed_when: router_hosts_share.rc == 0 and (router_hosts_share.stdout | from_json).changed
  when: router_hosts_vip | length > 0

- name: Connect the domains of the followed entries and of the machines' names
  ansible.builtin.command:
    argv: "{{ router_hosts_connect.cmd }}"
  throttle: 1
  register: router_hosts_last_connect
  changed_when: router_hosts_last_connect.rc == 0 and (router_hosts_last_connect.stdout | from_json).changed
  when:
    - router_hosts_resolver | length > 0
    - >-
      (ansible_play_batch | map('extract', hostvars, 'router_hosts_connect') | list
       + ansible_play_batch | map('extract', hostvars, 'router_hosts_share') | list) | select('changed') | list | length > 0

- name: Show the notes and warnings of the commands
  vars:
    router_hosts_results:
      - "{{ router_hosts_init }}"
      # The notes of a join propose steps that the play has taken since. doctor lists those that remain.
      - stderr_lines: "{{ router_hosts_join.stderr_lines | default([]) | select('match', 'warning:') | list }}"
      - "{{ router_hosts_set }}"
      - "{{ router_hosts_connect }}"
      - "{{ router_hosts_share }}"
    router_hosts_warnings: "{{ router_hosts_results | map(attribute='stderr_lines', default=[]) | flatten }}"
  ansible.builtin.debug:
    msg: "{{ router_hosts_warnings }}"
  when: router_hosts_warnings | length > 0
