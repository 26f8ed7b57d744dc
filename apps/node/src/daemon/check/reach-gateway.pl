# Connects to the gateway, if it is given one. A refused connection shows that packets reach it and return.

use strict;
use warnings;
use Socket;

my ($gateway) = @ARGV or exit;
socket my $socket, PF_INET, SOCK_STREAM, 0 or die "socket: $!\n";
connect $socket, sockaddr_in(9, inet_aton($gateway)) or $!{ECONNREFUSED}
  or die "cannot reach the gateway: $!\n";
