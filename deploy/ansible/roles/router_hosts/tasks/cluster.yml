# All machines are asked, also with --limit: a new or reinstalled one must join, and not create a second cluster.
- name: Find the machines that are nodes already
  ansible.builtin.stat:
    path: /etc/router-hosts/client/ca.pem
  delegate_to: "{{ item }}"
  loop: "{{ router_hosts_nodes }}"
  run_once: true
  register: router_hosts_found

- name: Choose the first machine if there is no node
  ansible.builtin.set_fact:
    router_hosts_members: >-
      {{ router_hosts_found.results | selectattr('stat.exists') | map(attribute='item') | list or ansible_play_batch[:1] }}

- name: Create the cluster, or check the existing node
  ansible.builtin.command:
    argv: "{{ ['router-hosts', 'init', '--if-not-exists', '--no-connect', '--format=json'] + router_hosts_node_options }}"
  register: router_hosts_init
  changed_when: router_hosts_init.rc == 0 and (router_hosts_init.stdout | from_json).changed
  when: inventory_hostname in router_hosts_members

- name: Create an invitation
  ansible.builtin.command: router-hosts invite --format=json
  delegate_to: "{{ router_hosts_members | first }}"
  register: router_hosts_invitation
  changed_when: router_hosts_invitation.rc == 0
  # no_log hides the token, and would hide an error, too. The next task fails instead.
  failed_when: false
  no_log: true
  when: inventory_hostname not in router_hosts_members

- name: Show why there is no invitation
  ansible.builtin.fail:
    msg: "{{ router_hosts_members | first }}: {{ router_hosts_invitation.stderr | default(router_hosts_invitation.msg, true) }}"
  when: inventory_hostname not in router_hosts_members and router_hosts_invitation.rc != 0

- name: Join the cluster
  ansible.builtin.command:
    argv: "{{ ['router-hosts', 'join', '--if-not-exists', '--no-connect', '--format=json'] + router_hosts_node_options }}"
    stdin: "{{ (router_hosts_invitation.stdout | from_json).token }}"
  throttle: 1
  register: router_hosts_join
  changed_when: router_hosts_join.rc == 0 and (router_hosts_join.stdout | from_json).changed
  when: inventory_hostname not in router_hosts_members

- name: Wait for quorum
  ansible.builtin.command: router-hosts host list --limit 1
  register: router_hosts_read
  changed_when: false
  until: router_hosts_read.rc == 0
  retries: 20
  delay: 1

- name: Read the status
  ansible.builtin.command: router-hosts status --format=json
  register: router_hosts_status
  changed_when: false

- name: Check that the machines are in one cluster
  ansible.builtin.assert:
    that: >-
      (router_hosts_status.stdout | from_json).cluster_id
      == (hostvars[ansible_play_batch[0]].router_hosts_status.stdout | from_json).cluster_id
    fail_msg: "{{ inventory_hostname }} is in another cluster than {{ ansible_play_batch[0] }}: see docs/operate/leaving.md"
    quiet: true

- name: Set the site
  ansible.builtin.command:
    argv: [router-hosts, config, set, site, "{{ router_hosts_site }}", --format=json]
  throttle: 1
  register: router_hosts_set
  changed_when: router_hosts_set.rc == 0 and (router_hosts_set.stdout | from_json).changed
  when: router_hosts_site | length > 0
