# Debian's Unbound answers only on loopback. One with interfaces or access rules of its own stays as it is.
- name: Read whom Unbound answers
  ansible.builtin.shell: unbound-checkconf -o interface && unbound-checkconf -o access-control
  register: router_hosts_access
  changed_when: false

- name: Open Unbound to the LAN of the virtual IP
  when: router_hosts_access.stdout | trim == ''
  block:
    - name: Find the networks of the interface for the virtual IP
      ansible.builtin.shell: |
        interface=$(ip route show match {{ router_hosts_vip | quote }} scope link | awk '$1 != "default" { print $3; exit }')
        [ -n "$interface" ] || { echo "router_hosts_vip is in no network of this machine" >&2; exit 1; }
        { ip -4 route show dev "$interface"; ip -6 route show dev "$interface"; } | awk '$1 ~ "/" && !/ via / { print $1 }'
      register: router_hosts_networks
      changed_when: false

    - name: Find the address of this machine there
      ansible.builtin.shell: ip route show match {{ router_hosts_vip | quote }} scope link | grep -Pom1 'src \K[0-9.]+'
      register: router_hosts_own
      changed_when: false

    # Beside systemd-resolved, `interface-automatic` would stop Unbound.
    - name: Let Unbound answer these networks
      vars:
        router_hosts_ipv6: "{{ router_hosts_vip_options | join(' ') | regex_findall('--ipv6[ =]([^ ]+)') }}"
      ansible.builtin.copy:
        dest: /etc/unbound/unbound.conf.d/ansible-lan.conf
        mode: "0644"
        content: |
          server:
          {% if '127.0.0.53' in router_hosts_stub.stdout %}
              ip-freebind: yes
          {% for address in ['127.0.0.1', router_hosts_own.stdout, router_hosts_vip] + router_hosts_ipv6 %}
              interface: {{ address }}
          {% endfor %}
          {% else %}
              interface-automatic: yes
          {% endif %}
          {% for network in router_hosts_networks.stdout_lines | unique %}
              access-control: {{ network }} allow
          {% endfor %}

    - name: Restart Unbound
      ansible.builtin.systemd_service:
        name: unbound
        state: restarted
