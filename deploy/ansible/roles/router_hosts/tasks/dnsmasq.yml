# Beside systemd-resolved, Debian's dnsmasq cannot bind port 53, and has no upstream server. One that runs stays as it is.
# So does a stopped one with settings of the user: they may have a DHCP server that is off on purpose.
- name: See whether dnsmasq runs, or has settings of the user
  ansible.builtin.shell: >-
    systemctl is-active dnsmasq ||
    grep -RqsvE '^\s*(#|$|conf-dir=/etc/dnsmasq\.d)' /etc/dnsmasq.conf /etc/dnsmasq.d
    --exclude bind-dynamic.conf --exclude router-hosts-connect.conf --exclude '*.dpkg-*'
  register: router_hosts_dnsmasq
  changed_when: false
  failed_when: false

- name: Write the first settings of dnsmasq
  when: router_hosts_dnsmasq.rc != 0
  block:
    - name: Create the directory of the settings
      ansible.builtin.file:
        path: /etc/dnsmasq.d
        state: directory
        mode: "0755"

    - name: Let dnsmasq bind single addresses
      ansible.builtin.copy:
        dest: /etc/dnsmasq.d/bind-dynamic.conf
        content: "# Leaves port 53 of 127.0.0.53 to systemd-resolved.\nbind-dynamic\n"
        mode: "0644"
        force: false

- name: Give dnsmasq an upstream server beside systemd-resolved
  when: router_hosts_dnsmasq.rc != 0 and '127.0.0.53' in router_hosts_stub.stdout
  block:
    - name: Find the gateway
      ansible.builtin.shell: ip -4 route show default | grep -Pom1 'via \K[0-9.]+'
      register: router_hosts_gateway
      changed_when: false

    # `dns connect` replaces the gateway by the upstream servers of the site.
    - name: Let dnsmasq ask the gateway
      ansible.builtin.copy:
        dest: /etc/dnsmasq.d/router-hosts-connect.conf
        content: "no-resolv\nserver={{ router_hosts_gateway.stdout }}\n"
        mode: "0644"
        force: false
