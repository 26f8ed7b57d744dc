# Prints a line once it listens, and then after netlink events, at most ten a second. It exits when its input
# ends. It is Perl because Node has no netlink sockets, and `nft monitor` would decode every rule.

use strict;
use warnings;
my ($NETLINK, $RAW, $ROUTE, $NETFILTER, $DONT_WAIT) = (16, 3, 0, 12, 0x40);
my ($LINKS, $IPV4_ROUTES, $IPV4_SETTINGS, $NFTABLES) = (1, 1 << 6, 1 << 23, 1 << 6);
sub subscribe {
  my ($protocol, $groups, $socket) = @_;
  socket($socket, $NETLINK, $RAW, $protocol) && bind($socket, pack 'S x6 L', $NETLINK, $groups)
    or die "netlink: $!\n";
  return $socket;
}
# A change of an address also changes a local route.
my @sockets = (subscribe($ROUTE, $LINKS | $IPV4_ROUTES | $IPV4_SETTINGS), subscribe($NETFILTER, $NFTABLES));
my $all = '';
vec($all, fileno $_, 1) = 1 for \*STDIN, @sockets;
$0 = 'flotilla-netwatch';
while (syswrite STDOUT, "\n") {
  select undef, undef, undef, 0.1;
  select(my $ready = $all, undef, undef, undef);
  exit if vec($ready, 0, 1);
  for my $socket (@sockets) { 1 while defined recv($socket, my $event, 1, $DONT_WAIT) }
}
