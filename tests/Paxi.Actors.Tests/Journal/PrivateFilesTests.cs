using System.Runtime.Versioning;
using Paxi.Actors.Journal;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Journal;

[SupportedOSPlatform("linux")]
public sealed class PrivateFilesTests : IDisposable
{
    private static readonly JournalIdentity Identity = new(new ReplicaId(1, 1), "paxos");
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [LinuxFact]
    public void A_new_directory_and_its_new_parents_are_private()
    {
        using var journal = JournalDirectory.Open(_directory.File("below"), Identity);

        Assert.Equal(["700", "700"], [ModeOf(_directory.Path), ModeOf(journal.Path)]);
    }

    [LinuxFact]
    public void An_existing_directory_becomes_private_unless_only_a_group_has_access()
    {
        JournalDirectory.Open(_directory.Path, Identity).Dispose();

        Assert.Equal("700", ModeAfterOpening("755"));
        Assert.Equal("750", ModeAfterOpening("750"));
    }

    private static string ModeOf(string path) => Convert.ToString((int)File.GetUnixFileMode(path), 8);

    private string ModeAfterOpening(string mode)
    {
        File.SetUnixFileMode(_directory.Path, (UnixFileMode)Convert.ToInt32(mode, 8));
        using var journal = JournalDirectory.Open(_directory.Path, Identity);
        return ModeOf(journal.Path);
    }
}
