using Paxi.Actors.Journal;

namespace Paxi.TestKit.World;

/// <summary>
/// The durable contents of a <see cref="SimulatedDisk"/> at one instant, like a snapshot of a volume.
/// </summary>
internal sealed class DiskImage
{
    internal DiskImage(JournalWrite[] records) => Records = records;

    internal JournalWrite[] Records { get; }
}
