- name: See whether systemd-resolved has port 53
  ansible.builtin.command: ss -Hlun src 127.0.0.53:53
  register: router_hosts_stub
  changed_when: false
  check_mode: false

- name: Prepare a new dnsmasq, as `init` does
  ansible.builtin.include_tasks: dnsmasq.yml
  when: "'dnsmasq' in router_hosts_resolver_packages and not ansible_check_mode"

- name: Install the resolver and keepalived
  ansible.builtin.apt:
    name: "{{ router_hosts_resolver_packages + (['keepalived'] if router_hosts_vip else []) }}"
    update_cache: true
  when: router_hosts_resolver_packages | length > 0 or router_hosts_vip | length > 0

# An earlier installation may have left a failed service.
- name: Start the prepared dnsmasq
  ansible.builtin.systemd_service:
    name: dnsmasq
    state: started
  when: router_hosts_dnsmasq.rc | default(0) != 0

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ router_hosts_package }}"
    dest: /var/cache/router-hosts.deb
    mode: "0644"
  when: router_hosts_package | length > 0

# An upgrade restarts the node, so the machines take turns.
- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/router-hosts.deb
  throttle: 1
  when: router_hosts_package | length > 0 and not ansible_check_mode
