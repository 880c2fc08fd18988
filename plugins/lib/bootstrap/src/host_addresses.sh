# Prints the addresses of the host's interfaces, and the one from which it would reach the address
# $1. It sends no packet, and prints nothing without the program `ip`.
PATH=$PATH:/usr/sbin:/sbin
ip -o address show 2>/dev/null | awk '$3 ~ /^inet/ { print "interface " $4 }'
ip route get "$1" 2>/dev/null | awk '{ for (i = 1; i < NF; i++) if ($i == "src") print "source " $(i + 1) }'
