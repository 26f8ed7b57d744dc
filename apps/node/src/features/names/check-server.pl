# Listens, looks up its own address, prints whether an answer came, and then answers HTTP requests. It exits
# by itself if the daemon dies.

use strict;
use warnings;
use Socket;

my ($seconds, $port, $address, $server) = @ARGV;
$| = 1;
$SIG{PIPE} = "IGNORE";
$SIG{ALRM} = sub { exit };
alarm $seconds;

my ($listener, $dns);
socket($listener, PF_INET, SOCK_STREAM, 0) && bind($listener, sockaddr_in($port, INADDR_ANY))
  && listen($listener, 64) && socket($dns, PF_INET, SOCK_DGRAM, 0) or die "$!\n";

my $query = pack "n6 (C/a)6 x n2", 1, 256, 1, 0, 0, 0, reverse(split /[.]/, $address), "in-addr", "arpa", 12, 1;
my $answered;
for (1 .. 15) {
  send $dns, $query, 0, sockaddr_in(53, inet_aton($server));
  vec(my $ready, fileno $dns, 1) = 1;
  last if $answered = select($ready, undef, undef, 1) > 0;
}
print $answered ? "answered\n" : "unanswered\n";

while (accept my $client, $listener) {
  vec(my $ready, fileno $client, 1) = 1;
  select($ready, undef, undef, 1) > 0 && sysread $client, my $request, 4096 or next;
  syswrite $client, "HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n";
}
