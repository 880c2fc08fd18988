# Anchors, aliases and merge keys.
defaults: &defaults
  ansible_user: &user ops
  ansible_port: 2222
dc1:
  hosts: &dc1
    n1: &n1
      <<: *defaults
      ansible_host: 10.0.0.1
    n2:
      ansible_host: 10.0.0.2
      <<: *n1
    n3:
      <<: [{ansible_port: 23}, *defaults]
    n4: *defaults
dc2: &dc2
  hosts:
    m1:
  vars:
    ansible_user: *user
copy: *dc2
both:
  <<: *dc2
  hosts:
    <<: *dc1
    n5:
