# Groups, ranges, ports and the precedence of variables.
---
all:
  vars:
    ansible_user: root
  hosts:
    bastion.example.com:
    cass04:
      ansible_port: 2200
  children:
    cassandra:
      vars:
        ansible_user: nobody
        ansible_port: 22022
      children:
        dc1:
          vars:
            ansible_user: deploy
          hosts:
            cass[01:03].example.com:
            cass04:
              ansible_host: 10.1.0.4
              quorate_node: 10.0.0.4
        dc2:
dc2:
  hosts:
    db-[a:c]:2223: ~
    r[:1]n[1:5:2]: {}
    "[fd00::1]:24":
    fd00::2:
    10.0.1.[8:9]:
seeds:
  hosts: cass01.example.com
  vars: {ansible_user: of_seeds, ansible_port: 1}
a:
  hosts: {shared: {ansible_host: first}}
  vars: {ansible_user: of_a}
b:
  hosts: {shared: {ansible_host: last}}
  vars: {ansible_user: of_b}
parent:
  children: b
ungrouped:
  vars:
    ansible_port: 2022
empty:
  hosts:
  vars:
