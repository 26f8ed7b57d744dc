# Watches a path with inotify(7), for systemd.path(5). As in systemd (path_spec_watch), its ancestors are watched too,
# to detect that the path is created or replaced.
package Changes;
use strict;
use warnings;
use System;
use parent 'Exporter';

our @EXPORT = qw(has_changed watch_path);

use constant {
  CLOSE_ON_EXEC => 02000000,
  NONBLOCK      => 04000,
  DONT_FOLLOW   => 0x2000000,
  # IN_ATTRIB, _MOVED_TO, _CREATE, _DELETE_SELF, _MOVE_SELF: the events on the ancestor of a missing path.
  WAY           => 0xd84,
  MOVE_SELF     => 0x800,
};

# The events on the path itself: IN_ATTRIB, _CLOSE_WRITE, _MOVED_FROM, _MOVED_TO, _CREATE, _DELETE, _DELETE_SELF,
# _MOVE_SELF, and IN_MODIFY for `writes`.
my %events = (changes => 0xfcc, writes => 0xfce);

# Starts watching. Later events queue in the handle, so none is missed.
sub watch_path {
  my ($path, $type) = @_;
  my $fd = syscall $SYS->{inotify_init1}, CLOSE_ON_EXEC | NONBLOCK;
  $fd >= 0 && open(my $handle, '<&=', $fd) or die "inotify: $!\n";
  my $watched = { handle => $handle, places => [places($path)], events => $events{$type} };
  $watched->{own} = look($watched);
  return $watched;
}

# Call this when the handle is readable. It stays true, because the daemon that was notified may have died.
sub has_changed {
  my ($watched) = @_;
  return 1 if $watched->{changed};
  sysread $watched->{handle}, my $waiting, 65536;
  my $own = $watched->{own};
  my $is_touched = defined $own && grep { $_ == $own } unpack '(l x8 L/x)*', $waiting // '';
  $watched->{own} = eval { look($watched) };
  # The path was created, removed or changed.
  $watched->{changed} = defined $own ne defined $watched->{own} || $is_touched;
  return $watched->{changed};
}

# Returns the root and each directory down to the path.
sub places {
  my ($path) = @_;
  my ($place, @places) = ('', '/');
  push @places, $place .= "/$_" for grep { $_ ne '' } split m{/}, $path;
  return @places;
}

# Watches every component that exists. Returns the watch of the path itself, or undef if it is missing.
sub look {
  my ($watched) = @_;
  my ($fd, @places) = (fileno $watched->{handle}, @{ $watched->{places} });
  my ($above, $watch);
  while (defined(my $place = shift @places)) {
    my $events = @places ? WAY : $watched->{events};
    # Watch both a symlink and its target.
    for my $way (DONT_FOLLOW, 0) {
      $watch = syscall $SYS->{inotify_add_watch}, $fd, $place, $events | $way;
      next if $watch >= 0;
      return undef if $!{ENOENT} || $!{ENOTDIR} || $!{EACCES};
      die "$place: $!\n";
    }
    # Other entries created in the parent do not matter.
    syscall $SYS->{inotify_add_watch}, $fd, $above, MOVE_SELF if defined $above;
    $above = $place;
  }
  return $watch;
}

1;
