#!/usr/bin/perl
# Holds the terminal of a container and copies what it shows to standard output. It runs in the
# container's cgroup, so the terminal stays open while the daemon restarts.
#
# Arguments: SOCKET PID-FILE RUNTIME-PID. Standard input listens at SOCKET, to which crun or runc
# sends the terminal. SOCKET is removed once the container has exited and all output is copied.
use strict;
use warnings;
use Cwd ();
use File::Basename ();
use lib File::Basename::dirname(Cwd::abs_path(__FILE__));
use Notify;
use System;

my ($socket, $pid_file, $runtime) = @ARGV;
$0 = 'flotilla-console';
# A signal to the whole unit must not hang up the terminal of a container that is still stopping.
$SIG{$_} = 'IGNORE' for qw(HUP INT QUIT TERM USR1 USR2 PIPE);

if (my $terminal = receive_terminal()) {
  # A container may close its terminal and open it again.
  for (my $pause = 0.005; is_running(); $pause *= 2 if $pause < 0.2) {
    copy($terminal);
    select undef, undef, undef, $pause;
  }
  copy($terminal);
}
unlink $socket;

# Returns nothing if the container runtime exits without sending one.
sub receive_terminal {
  is_readable(\*STDIN) && accept(my $connection, STDIN) or return;
  is_readable($connection) or return;
  my (undef, undef, $fd) = receive_notify($connection);
  defined $fd && open(my $terminal, '<&=', $fd) or return;
  return $terminal;
}

sub is_readable {
  my ($handle) = @_;
  while (1) {
    my $is_last = getppid != $runtime;
    vec(my $set = '', fileno $handle, 1) = 1;
    return 1 if select($set, undef, undef, $is_last ? 0 : 0.05) > 0;
    return 0 if $is_last;
  }
}

sub is_running {
  return 1 if getppid == $runtime;
  my ($pid) = (slurp($pid_file) // '') =~ /^(\d+)/;
  return $pid && kill 0, $pid;
}

# Copies until no process has the terminal open. A terminal ends lines with CR LF, a log with LF.
sub copy {
  my ($terminal) = @_;
  my $text = '';
  while (sysread $terminal, $text, 65536, length $text) {
    $text =~ s/\r\n/\n/g;
    my $kept = $text =~ s/\r\z// ? "\r" : '';
    while ($text ne '') { substr $text, 0, syswrite(STDOUT, $text) // length $text, '' }
    $text = $kept;
  }
}
