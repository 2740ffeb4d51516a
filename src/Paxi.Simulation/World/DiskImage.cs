using Paxi.Actors.Journal;

namespace Paxi.TestKit.World;

/// <summary>What a <see cref="SimulatedDisk"/> held durably at one instant, like a snapshot of a volume.</summary>
public sealed class DiskImage
{
    internal DiskImage(JournalWrite[] records) => Records = records;

    internal JournalWrite[] Records { get; }
}
