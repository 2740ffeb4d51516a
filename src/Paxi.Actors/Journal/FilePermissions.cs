using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Paxi.Actors.Journal;

/// <summary>Gives a new file the permissions of the one that it replaces.</summary>
[UnsupportedOSPlatform("windows")]
internal static class FilePermissions
{
    private const UnixFileMode OfUser = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const UnixFileMode OfGroup = UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute;
    private const UnixFileMode Special = UnixFileMode.SetUser | UnixFileMode.SetGroup | UnixFileMode.StickyBit;

    // From statx(2): AT_FDCWD, STATX_UID | STATX_GID, and the size of struct statx and the offsets of stx_uid and
    // stx_gid in 32-bit words. The structure is the same on all architectures.
    private const int CurrentDirectory = -100;
    private const uint UserAndGroup = 0x18;
    private const int StatusWords = 64;
    private const int UserWord = 5;
    private const int GroupWord = 6;

    private const uint Unchanged = uint.MaxValue;

    public static void Copy(string from, SafeFileHandle to)
    {
        var mode = File.GetUnixFileMode(from) & ~Special;

        if (OperatingSystem.IsLinux())
        {
            mode &= CopyOwnerAndAcl(from, to, mode);
        }

        // Some file systems have one mode for all files, and refuse to set it.
        if (File.GetUnixFileMode(to) != mode)
        {
            File.SetUnixFileMode(to, mode);
        }
    }

    /// <returns>The bits of the mode that give nobody more access to the new file than to the previous one.</returns>
    private static UnixFileMode CopyOwnerAndAcl(string from, SafeFileHandle to, UnixFileMode mode)
    {
        var hasGroup = TryCopyOwner(from, to);
        if (!PosixAcl.TryRead(from, out var acl))
        {
            return OfUser;
        }

        // An ACL has an entry for the file's group, whose permissions must not pass to another group.
        if (acl.Length > 0 && !hasGroup)
        {
            return OfUser;
        }

        // With an ACL, the group bits are its mask. They would also enable an ACL that came from the directory.
        if (!PosixAcl.TryWrite(to, acl))
        {
            return OfUser;
        }

        // The members of a group that was not copied count as others.
        return hasGroup ? mode : OfUser | (UnixFileMode)((int)(mode & OfGroup) >> 3);
    }

    /// <returns>Whether the group was copied. Only root can also copy another user.</returns>
    private static bool TryCopyOwner(string from, SafeFileHandle to)
    {
        var status = new uint[StatusWords];
        if (Statx(CurrentDirectory, Encoding.UTF8.GetBytes(from + '\0'), 0, UserAndGroup, status) != 0)
        {
            return false;
        }

        return ChangeOwner(to, status[UserWord], status[GroupWord]) == 0
            || ChangeOwner(to, Unchanged, status[GroupWord]) == 0;
    }

    [DllImport("libc", EntryPoint = "statx")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Statx(int directory, byte[] path, int flags, uint mask, [Out] uint[] status);

    [DllImport("libc", EntryPoint = "fchown")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ChangeOwner(SafeFileHandle file, uint user, uint group);
}
