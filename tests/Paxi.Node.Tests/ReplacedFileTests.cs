using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Paxi.Actors.Journal;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests;

public sealed class ReplacedFileTests
{
    /// <summary>The version, and then user::rw-, user:1234:r--, group::---, mask::r-- and other::---.</summary>
    private static readonly byte[] OneMoreReader = Convert.FromHexString(
        "02000000" + "01000600FFFFFFFF" + "02000400D2040000" + "04000000FFFFFFFF" + "10000400FFFFFFFF"
        + "20000000FFFFFFFF");

    [Theory]
    [InlineData("")]
    [InlineData("earlier")]
    public void A_file_stays_as_it_was_until_the_new_one_is_whole(string before)
    {
        var path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, before);
            using (var failed = new ReplacedFile(path, FileReaders.Owner))
            {
                failed.Stream.Write("half"u8);
            }

            Assert.Equal(before, File.ReadAllText(path));
            using (var whole = new ReplacedFile(path, FileReaders.Owner))
            {
                whole.Stream.Write("whole"u8);
                whole.Commit();
            }

            Assert.Equal("whole", File.ReadAllText(path));
        }
        finally
        {
            File.Delete(path);
        }
    }

    [LinuxFact]
    [SupportedOSPlatform("linux")]
    public void A_value_keeps_the_permissions_of_the_previous_file_and_a_backup_is_private()
    {
        const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        const UnixFileMode Shared = Private | UnixFileMode.GroupRead;
        var path = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        try
        {
            Assert.Equal(Private, ModeAfter(FileReaders.PreviousOrOwner));
            File.SetUnixFileMode(path, Shared);
            Assert.Equal(Shared, ModeAfter(FileReaders.PreviousOrOwner));
            Assert.Equal(Shared, ModeAfter(FileReaders.PreviousOrDefault));
            Assert.Equal(Private, ModeAfter(FileReaders.Owner));
        }
        finally
        {
            File.Delete(path);
        }

        UnixFileMode ModeAfter(FileReaders readers)
        {
            ReplacedFile.Write(path, static file => file.Write("new"u8), readers);
            return File.GetUnixFileMode(path);
        }
    }

    [LinuxFact]
    [SupportedOSPlatform("linux")]
    public void A_value_keeps_the_ACL_of_the_previous_file()
    {
        var path = Path.GetTempFileName();
        try
        {
            SetAcl(path, "system.posix_acl_access");

            ReplacedFile.WriteText(path, "new");

            Assert.True(PosixAcl.TryRead(path, out var acl));
            Assert.Equal(OneMoreReader, acl);
        }
        finally
        {
            File.Delete(path);
        }
    }

    [LinuxFact]
    [SupportedOSPlatform("linux")]
    public void A_value_does_not_gain_the_default_ACL_of_its_directory()
    {
        const UnixFileMode Shared = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        var directory = Directory.CreateTempSubdirectory("paxi-acl-");
        try
        {
            var path = Path.Combine(directory.FullName, "key");
            File.WriteAllText(path, "old");
            File.SetUnixFileMode(path, Shared);
            SetAcl(directory.FullName, "system.posix_acl_default");

            ReplacedFile.WriteText(path, "new");

            Assert.True(PosixAcl.TryRead(path, out var acl));
            Assert.Equal((0, Shared), (acl.Length, File.GetUnixFileMode(path)));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [LinuxFact]
    public void A_relative_link_starts_in_the_directory_that_contains_it()
    {
        var root = Directory.CreateTempSubdirectory("paxi-links-");
        try
        {
            var release = root.CreateSubdirectory("app/releases/7").FullName;
            var target = Path.Combine(root.CreateSubdirectory("app/shared").FullName, "f");
            var unrelated = root.CreateSubdirectory("shared");
            var current = Path.Combine(root.FullName, "app/current");
            File.WriteAllText(target, "earlier");
            Directory.CreateSymbolicLink(current, "releases/7");
            File.CreateSymbolicLink(Path.Combine(release, "f"), "../../shared/f");

            ReplacedFile.WriteText(Path.Combine(current, "f"), "new");

            Assert.Equal("new", File.ReadAllText(target));
            Assert.Empty(unrelated.GetFiles());
        }
        finally
        {
            root.Delete(recursive: true);
        }
    }

    [LinuxFact]
    public void The_file_of_an_open_descriptor_is_continued_instead_of_replaced()
    {
        var path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, "earlier ");
            using var open = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);

            ReplacedFile.WriteText($"/dev/fd/{open.SafeFileHandle.DangerousGetHandle()}", "new");

            using var reader = new StreamReader(open);
            Assert.Equal("earlier new", reader.ReadToEnd());
        }
        finally
        {
            File.Delete(path);
        }
    }

    [LinuxFact]
    public void A_failed_sync_is_reported_and_a_device_needs_none()
    {
        using var closed = new SafeFileHandle(int.MaxValue, ownsHandle: false);

        Assert.Throws<IOException>(() => FileSync.Flush(closed));
        ReplacedFile.WriteText("/dev/null", "text");
    }

    private static void SetAcl(string path, string attribute) => Assert.Equal(0, SetAttribute(
        Encoding.UTF8.GetBytes(path + '\0'), Encoding.UTF8.GetBytes(attribute + '\0'), OneMoreReader,
        (nuint)OneMoreReader.Length, 0));

    [DllImport("libc", EntryPoint = "setxattr")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetAttribute(byte[] path, byte[] name, byte[] value, nuint size, int flags);
}
