- name: Install the package
  when: govfs_package | length > 0
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ govfs_package }}"
        dest: /var/cache/govfs.deb
        mode: "0644"
      register: govfs_copy

    - name: Install or upgrade one host at a time
      ansible.builtin.apt: {deb: /var/cache/govfs.deb}
      when: not (ansible_check_mode and govfs_copy is changed)
      throttle: 1
      register: govfs_install

    # apt skips a package with the installed version, for example a build of uncommitted edits.
    - name: Install another build of the same version
      ansible.builtin.command: dpkg -i /var/cache/govfs.deb
      when: govfs_copy is changed and govfs_install is not changed
      changed_when: true
      throttle: 1

# Hosts outside --limit are asked too.  Otherwise a new host would create a second cluster.
- name: Look for initialized hosts
  ansible.builtin.stat:
    path: "{{ govfs_config.host.state | default('/var/lib/govfs') }}/identity"
  delegate_to: "{{ item }}"
  loop: "{{ govfs_hosts }}"
  run_once: true
  register: govfs_identities

- name: List the members
  ansible.builtin.set_fact:
    govfs_members: >-
      {{ govfs_identities.results | selectattr('stat.exists') | map(attribute='item') | list }}

- name: Create /etc/govfs
  ansible.builtin.file: {path: /etc/govfs, state: directory, mode: "0755"}

- name: Write govfs.conf
  ansible.builtin.template:
    src: govfs.conf.j2
    dest: /etc/govfs/govfs.conf
    mode: "0644"
    validate: "{{ '/usr/sbin/govfsd -t -c %s' if inventory_hostname in govfs_members else omit }}"
  notify: govfs.conf changed

- name: Apply the configuration
  ansible.builtin.meta: flush_handlers

- name: Create the cluster
  ansible.builtin.command: gov init --if-needed --json
  when: govfs_members | length == 0 and inventory_hostname == govfs_hosts[0]
  register: govfs_init
  changed_when: govfs_init.rc == 0 and (govfs_init.stdout | from_json).changed

# On a host that has lost its state, the unit fails until `gov join`, which also starts it.
- name: Enable and start govfsd
  ansible.builtin.systemd:
    name: govfs
    enabled: true
    state: >-
      {{ 'started' if inventory_hostname in govfs_members or govfs_init is changed else omit }}

# The package only warns if the new govfsd cannot take over.
- name: Look for a govfsd that is older than the installed one
  ansible.builtin.shell: test "/proc/$(systemctl show -P MainPID govfs)/exe" -ef /usr/sbin/govfsd
  when: inventory_hostname in govfs_members
  register: govfs_is_current
  changed_when: false
  failed_when: false

- name: Run the installed govfsd
  ansible.builtin.systemd: {name: govfs, state: reloaded}
  when: govfs_is_current.rc | default(0) != 0
  throttle: 1

- name: Join the cluster
  when: inventory_hostname not in govfs_members and govfs_init is skipped and not ansible_check_mode
  block:
    - name: Create a join token
      ansible.builtin.command: gov invite --expires 10m --role {{ govfs_role | quote }}
      delegate_to: "{{ (govfs_members + govfs_hosts) | first }}"
      register: govfs_token
      until: govfs_token.rc == 0
      no_log: true

    - name: Use the token
      ansible.builtin.command: gov join --if-needed {{ govfs_token.stdout | quote }}
      register: govfs_join
      failed_when: false
      no_log: true

    - name: Report a failure without the token
      ansible.builtin.fail: {msg: "{{ govfs_join.stderr }}"}
      when: govfs_join.rc != 0

- name: Wait until the host accepts writes
  ansible.builtin.command: gov status --json
  register: govfs_status
  until: govfs_status is not failed
  retries: 60
  delay: 1
  changed_when: false
  failed_when: "'\"writable\":true' not in govfs_status.stdout"
  when: not ansible_check_mode

- name: Run the gateways if any is configured
  ansible.builtin.systemd:
    name: govfs-doors
    enabled: "{{ 'doors' in govfs_config }}"
    state: "{{ 'started' if 'doors' in govfs_config else 'stopped' }}"

- name: Let services register and take locks
  ansible.builtin.file:
    path: "{{ govfs_config.host.mountpoint | default('/gov') }}/{{ item.1 }}/{{ item.0 }}"
    state: directory
    owner: "{{ govfs_services[item.0] }}"
    mode: "{{ '0700' if item.1 == 'locks' else '0755' }}"
  loop: "{{ govfs_services | product(['status', 'locks']) | list }}"
  run_once: true
