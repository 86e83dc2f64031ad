# SPDX-License-Identifier: Apache-2.0
# Looks how far each member is, and does what is left. Where all is done nothing is changed.
- name: Copy the packages
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: /var/cache/
    mode: "0644"
  loop: "{{ ringkeep_packages }}"

- name: Install the packages
  ansible.builtin.apt:
    deb: "/var/cache/{{ item | basename }}"
  loop: "{{ ringkeep_packages }}"

- name: Ask the member how far it is
  ansible.builtin.command:
    argv: "{{ ['ringkeep', '--json'] + ringkeep_socket + ['status'] }}"
  register: ringkeep_status
  changed_when: false
  failed_when: false

# One after the other: each invite is for one member, and the first one makes the cluster.
- name: Set up the members that are none yet
  ansible.builtin.include_tasks: setup.yml
  loop: "{{ ansible_play_hosts }}"
  loop_control:
    loop_var: ringkeep_turn
  when: ringkeep_turn == inventory_hostname and ringkeep_state in ["", "uninitialised", "initialised"]

- name: Authorize a member that was off for long
  ansible.builtin.command:
    argv: "{{ ['ringkeep'] + ringkeep_socket + ['cluster', 'unseal', '--co-pin-fd', '0'] }}"
    stdin: "{{ lookup('ansible.builtin.password', ringkeep_secrets + '/co.pin', length=32) }}"
  when: ringkeep_state == "sealed"
  changed_when: true

- name: Say where REST listens
  ansible.builtin.blockinfile:
    path: "{{ '/etc/ringkeep' if ringkeep_dir == '' else ringkeep_dir }}/ringkeepd.conf"
    marker: "# {mark} REST, by Ansible"
    block: |
      [rest]
      listen = {{ ringkeep_rest }}
  when: ringkeep_rest != ""
  notify: Restart the member
