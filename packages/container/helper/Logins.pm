# Writes the login and logout records (utmp(5)) of services with UtmpIdentifier=.
package Logins;
use strict;
use warnings;
use Fcntl qw(F_SETLK F_WRLCK O_APPEND O_RDWR O_WRONLY SEEK_SET);
use POSIX ();
use parent 'Exporter';

our @EXPORT = qw(note_login note_logout);

use constant {
  INIT_PROCESS => 5,
  DEAD_PROCESS => 8,
  UTMP         => '/run/utmp',
  WTMP         => '/var/log/wtmp',
  TRIES        => 50,
};

# Type, PID, terminal, identifier, user, host, how it ended, session, seconds, microseconds. 64-bit arm alone has times
# of 64 bits there.
use constant LAYOUT => (POSIX::uname())[4] eq 'aarch64'
  ? 's x2 l a32 a4 a32 a256 s2 q q q x40' : 's x2 l a32 a4 a32 a256 s2 l l l x36';
use constant SIZE => length pack LAYOUT, (0) x 11;

# The record types to write, in order, for each UtmpMode=.
my %becomes = (init => [5], login => [5, 6], user => [5, 6, 7]);

# Called in the child. LOGIN is the mode, the identifier and the terminal's path, separated by spaces.
sub note_login {
  my ($login, $user) = @_;
  my ($mode, $id, $path) = split / /, $login, 3;
  my $line = $path =~ s{^/dev/}{}r;
  # A long identifier is truncated to its last four characters.
  my $short = length $id > 4 ? substr $id, -4 : $id;
  for my $type (@{ $becomes{$mode} }) {
    my $name = $type == 7 ? $user : '';
    my $record = pack LAYOUT, $type, $$, $line, $short, $name, '', 0, 0, POSIX::getpgrp(), time, 0;
    update_utmp($short, sub { $record });
    append_wtmp($record);
  }
}

# STATUS is a wait(2) status.
sub note_logout {
  my ($login, $pid, $status) = @_;
  my (undef, $id) = split / /, $login, 3;
  my $short = length $id > 4 ? substr $id, -4 : $id;
  update_utmp($short, sub {
    my ($type, $owner, $line) = unpack LAYOUT, $_[0] // return undef;
    return undef if $owner != $pid;
    my $signal = $status & 127;
    my ($exited, $killed, $dumped) = (1, 2, 3);
    my @end = $signal ? ($status & 128 ? $dumped : $killed, $signal) : ($exited, $status >> 8);
    my $record = sub { pack LAYOUT, DEAD_PROCESS, $pid, $line, $short, '', '', @end, 0, $_[0], 0 };
    append_wtmp($record->(time));
    return $record->(0);
  });
}

# Updates utmp. CHANGE gets the identifier's record, or undef, and returns the replacement. Does nothing if the file
# is missing.
sub update_utmp {
  my ($id, $change) = @_;
  sysopen(my $file, UTMP, O_RDWR) or return;
  lock_file($file) or return;
  my ($at, $record) = (0);
  while ((sysread($file, $record, SIZE) // 0) == SIZE) {
    my ($type, undef, undef, $own) = unpack LAYOUT, $record;
    last if $type >= INIT_PROCESS && $type <= DEAD_PROCESS && $own =~ /^\Q$id\E\0*$/;
    $at += SIZE;
    undef $record;
  }
  undef $record unless length($record // '') == SIZE;
  my $new = $change->($record);
  # Closing the file unlocks it.
  if (defined $new) { sysseek $file, $at, SEEK_SET; syswrite $file, $new }
}

sub append_wtmp {
  my ($record) = @_;
  sysopen(my $file, WTMP, O_WRONLY | O_APPEND) or return;
  syswrite $file, $record;
}

# Locks the file as glibc does. Others hold the lock only briefly, and the wait is bounded.
sub lock_file {
  my ($file) = @_;
  my $whole = pack 's s x4 q q l x4', F_WRLCK, SEEK_SET, 0, 0, 0;
  for (1 .. TRIES) {
    return 1 if fcntl $file, F_SETLK, $whole;
    select undef, undef, undef, 0.001;
  }
  return 0;
}

1;
