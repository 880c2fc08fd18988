# Tags, and the types of YAML 1.1.
ring:
  vars:
    heap: "{{ ansible_memtotal_mb // 4 }}"
    seeds: [
      10.0.0.1,
      10.0.0.2
    ]
    motd: |
      hosts:
        not-a-host:
  hosts:
    octal: {ansible_port: 022, ansible_user: 007}
    quoted: {ansible_port: "022", ansible_user: "no"}
    hex: {ansible_port: 0x16, ansible_user: 1e3}
    underscore: {ansible_port: 2_222, ansible_user: 1.10}
    base60:
      ansible_port: 37:02
      ansible_user: 2024-01-01
    tagged: {ansible_port: !!int "23", ansible_user: !!str 007}
    unsafe: {ansible_user: !unsafe ops, ansible_port: !unsafe "022", other: !unsafe "{{ x }}"}
    folded:
      ansible_host: >-
        10.0.0.9
    no-sudo: {ansible_become: Off, ansible_host_key_checking: yes, ansible_user: null}
    sudo: {ansible_become: on}
    "123":
    vault:
      ansible_password: !vault |
        $ANSIBLE_VAULT;1.1;AES256
        6162636465666768
