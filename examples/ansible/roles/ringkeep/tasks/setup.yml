# SPDX-License-Identifier: Apache-2.0
# Sets up one member: the play's first host creates the cluster, and the others join it. Passwords are on the machine only while
# it is set up, and never in a command line.
- name: Set up the member
  vars:
    ringkeep_first: "{{ ansible_play_hosts[0] }}"
    ringkeep_of_first: "{{ hostvars[ringkeep_first].ringkeep_dir | default('') }}"
    ringkeep_passwords:
      so: "so-{{ inventory_hostname }}"
      po: po
      co: co
      domain: domain
  block:
    - name: Make a folder for the passwords
      ansible.builtin.tempfile:
        state: directory
      register: ringkeep_folder

    - name: Copy the passwords
      ansible.builtin.copy:
        content: "{{ lookup('ansible.builtin.password', ringkeep_secrets + '/' + item.value + '.pin', length=32) }}"
        dest: "{{ ringkeep_folder.path }}/{{ item.key }}"
        mode: "0600"
      loop: "{{ ringkeep_passwords | dict2items }}"
      no_log: true

    - name: Invite the member
      ansible.builtin.command:
        argv: "{{ ['ringkeep', '--json'] + ([] if ringkeep_of_first == '' else ['--socket', ringkeep_of_first + '/ctl/admin.sock']) + ['member', 'invite', '--po-pin-fd', '0'] }}"
        stdin: "{{ lookup('ansible.builtin.password', ringkeep_secrets + '/po.pin', length=32) }}"
      delegate_to: "{{ ringkeep_first }}"
      register: ringkeep_invite
      changed_when: true
      no_log: true
      when: inventory_hostname != ringkeep_first

    - name: Make the cluster, or join it
      ansible.builtin.command:
        argv: >-
          {{ ['ringkeep', 'setup', inventory_hostname]
             + ([(ringkeep_invite.stdout | from_json).token] if inventory_hostname != ringkeep_first else ['--cluster', ringkeep_cluster])
             + ['--address', ringkeep_address]
             + ([] if ringkeep_dir == '' else ['--dir', ringkeep_dir])
             + ['--so-pin-file', ringkeep_folder.path + '/so', '--domain-pin-file', ringkeep_folder.path + '/domain']
             + (['--po-pin-file', ringkeep_folder.path + '/po', '--co-pin-file', ringkeep_folder.path + '/co']
                if inventory_hostname == ringkeep_first else []) }}
      changed_when: true
  always:
    - name: Remove the passwords
      ansible.builtin.file:
        path: "{{ ringkeep_folder.path }}"
        state: absent
