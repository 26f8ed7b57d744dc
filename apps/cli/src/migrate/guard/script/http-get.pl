# Requests paths from a unix socket, and prints one line for each: the HTTP status, or 000 without an
# answer. For a container, the line also has its state, its name and its Compose project.
# It loads no module for sockets or JSON, because it runs before most docker commands.
use strict;
use warnings;

my ($AF_UNIX, $SOCK_STREAM, $SECONDS) = (1, 1, 10);
my ($socket, @paths) = @ARGV;
alarm $SECONDS;
for my $path (@paths) {
  my $answer = "";
  socket(my $peer, $AF_UNIX, $SOCK_STREAM, 0) or exit 1;
  if (connect $peer, pack("S Z*", $AF_UNIX, $socket)) {
    syswrite $peer, "GET $path HTTP/1.0\r\n\r\n";
    1 while sysread $peer, $answer, 65536, length $answer;
  }
  my ($status) = $answer =~ /^HTTP\S+ (\d+)/;
  # Inside a JSON string, a quote has a backslash before it, so only real keys match.
  my ($state) = $answer =~ /"State":\{"Status":"(\w+)"/;
  my ($name) = $answer =~ m{"Name":"/([\w.-]+)"};
  # Other containers can inherit the project label from their image, but not the label oneoff.
  my ($project) = $answer =~ /"com\.docker\.compose\.oneoff":.*"com\.docker\.compose\.project":"([\w-]+)"/;
  print join(" ", $status // "000", grep { defined } $state, $name, $project), "\n";
}
