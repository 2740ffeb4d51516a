using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Paxi.Actors.Journal;

/// <summary>The access control list (ACL) of a file on Linux, as the bytes of its attribute. See acl(5).</summary>
internal static class PosixAcl
{
    // XATTR_SIZE_MAX, ENODATA and EOPNOTSUPP.
    private const int MaxBytes = 64 << 10;
    private const int NoAttribute = 61;
    private const int Unsupported = 95;

    private static readonly byte[] Name = "system.posix_acl_access\0"u8.ToArray();

    /// <param name="acl">Empty if the file has none.</param>
    public static bool TryRead(string path, out byte[] acl)
    {
        var buffer = new byte[MaxBytes];
        var length = (int)GetAttribute(Encoding.UTF8.GetBytes(path + '\0'), Name, buffer, MaxBytes);
        var isRead = length >= 0 || IsAbsent();
        acl = buffer[..Math.Max(length, 0)];
        return isRead;
    }

    /// <param name="acl">Empty to remove the file's ACL.</param>
    public static bool TryWrite(SafeFileHandle file, byte[] acl) => acl.Length > 0
        ? SetAttribute(file, Name, acl, (nuint)acl.Length, 0) == 0
        : RemoveAttribute(file, Name) == 0 || IsAbsent();

    private static bool IsAbsent() => Marshal.GetLastPInvokeError() is NoAttribute or Unsupported;

    [DllImport("libc", EntryPoint = "getxattr", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint GetAttribute(byte[] path, byte[] name, [Out] byte[] value, nuint size);

    [DllImport("libc", EntryPoint = "fsetxattr")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetAttribute(SafeFileHandle file, byte[] name, byte[] value, nuint size, int flags);

    [DllImport("libc", EntryPoint = "fremovexattr", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int RemoveAttribute(SafeFileHandle file, byte[] name);
}
