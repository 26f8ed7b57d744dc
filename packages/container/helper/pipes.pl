#!/usr/bin/perl
# Creates anonymous pipes, which Node cannot, and holds one end of each until standard input ends. Others open
# either end by that end's path in /proc. It loads no modules because it runs for every `exec`.
#
# Arguments: the capacity in bytes, then `read` or `write` for each pipe: the end to hold. It prints the paths on
# one line.
use strict;
## no critic (RequireUseWarnings) - loading the module would slow each start

my ($capacity, @ends) = @ARGV;
my $F_SETPIPE_SZ = 1031;
# /proc may belong to another PID namespace than this process.
my $pid = readlink '/proc/self' or die "/proc/self: $!\n";

my @held = map {
  pipe(my $reader, my $writer) or die "pipe: $!\n";
  # A user who has used up the quota for pipes keeps the default size.
  fcntl $writer, $F_SETPIPE_SZ, $capacity + 0;
  # Opening /dev/stdout checks the pipe's mode, which must not depend on the user.
  chmod 0666, $writer or die "chmod: $!\n";
  $_ eq 'read' ? $reader : $writer;
} @ends;

syswrite STDOUT, join(' ', map { "/proc/$pid/fd/" . fileno $_ } @held) . "\n";
sysread STDIN, my $ignored, 1;
