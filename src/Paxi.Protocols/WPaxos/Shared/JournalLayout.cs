using Paxi.Actors.Epochs;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The vote log and the executed log (JournalLogs.cs) are written from feature level 6 on, and always read.
/// </summary>
internal static class JournalLayout
{
    public static bool HasLogs(Epoch epoch) => epoch.Level >= 6;
}
