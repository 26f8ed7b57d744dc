# Usage: FILE NEW [KEPT]. Writes the content of NEW into FILE, unless that would lose what FILE has now.
#
# It prints "written", or "unkept" if KEPT lacks the present content, or "busy" if another process may be
# writing to the file. It compares and writes through one descriptor, so it cannot hit a file that was
# renamed to FILE meanwhile. A lease makes the processes that open the file wait until it has ended.

use strict;
use warnings;
use Fcntl qw(O_RDONLY O_RDWR O_NOFOLLOW O_NONBLOCK F_RDLCK F_WRLCK SEEK_CUR SEEK_SET);

use constant { F_SETLEASE => 1024, FICLONE => 0x40049409, CHUNK => 1 << 16 };

my ($path, $path_of_new, $path_of_kept) = @ARGV;

# The end of a lease is announced with this signal.
$SIG{IO} = 'IGNORE';

sub finish {
  print $_[0];
  exit 0;
}

sub open_path {
  my ($name, $flags) = @_;
  sysopen my $handle, $name, O_NOFOLLOW | O_NONBLOCK | $flags or return undef;
  return $handle;
}

# Tells whether a file has the first bytes of another, or all of them.
sub is_start_of {
  my ($part, $whole) = @_;
  sysseek $_, 0, SEEK_SET for $part, $whole;
  while (1) {
    my $length = sysread $part, my $own, CHUNK;
    defined $length or die "cannot read $path: $!\n";
    return 1 if $length == 0;
    my $other_length = sysread $whole, my $other, $length;
    return 0 if !$other_length || $own ne $other;
  }
}

sub is_equal {
  my ($one, $other) = @_;
  return (stat $one)[7] == (stat $other)[7] && is_start_of($one, $other);
}

# Shares the blocks if the file system can, and otherwise keeps the holes of a sparse file.
sub write_content {
  my ($from, $to) = @_;
  truncate $to, 0 or die "cannot write $path: $!\n";
  return if ioctl $to, FICLONE, fileno $from;
  sysseek $_, 0, SEEK_SET for $from, $to;
  while (1) {
    my $length = sysread $from, my $chunk, CHUNK;
    defined $length or die "cannot read $path_of_new: $!\n";
    last if $length == 0;
    my $is_hole = $chunk !~ /[^\0]/;
    my $is_done = $is_hole ? sysseek $to, $length, SEEK_CUR : (syswrite($to, $chunk) // 0) == $length;
    $is_done or die "cannot write $path: $!\n";
  }
  truncate $to, (stat $from)[7] or die "cannot write $path: $!\n";
}

my $new = open_path($path_of_new, O_RDONLY) or die "cannot read $path_of_new: $!\n";
my $kept = defined $path_of_kept ? open_path($path_of_kept, O_RDONLY) : undef;

# The kernel refuses a read lease if any process has the file open for writing.
my $probe = open_path($path, O_RDONLY) or finish('busy');
fcntl $probe, F_SETLEASE, F_RDLCK or finish('busy');
close $probe;

# It refuses the write lease for a reader too, and a reader is no reason to give up the inode.
my $file = open_path($path, O_RDWR) or finish('busy');
fcntl $file, F_SETLEASE, F_WRLCK;

finish('written') if is_equal($file, $new);
# A crash during an earlier write has left the start of the new content.
finish('unkept') if !$kept || !(is_equal($file, $kept) || is_start_of($file, $new));
write_content($new, $file);
finish('written');
