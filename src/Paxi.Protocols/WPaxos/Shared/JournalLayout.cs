using Paxi.Actors.Epochs;

namespace Paxi.Protocols.Compatibility;

/// <summary>
/// Releases up to 0.8.0 would ignore the two logs in a WPaxos journal, and so forget votes. They refuse a journal whose
/// epoch has level 6, so the logs are written only from that level on. The logs are read at every level.
/// </summary>
internal static class JournalLayout
{
    public static bool HasLogs(Epoch epoch) => epoch.Level >= 6;
}
