using Paxi.Actors.Epochs;

namespace Paxi.Protocols.WPaxos;

/// <summary>The feature levels from which parts of the journal are written. They are always read.</summary>
internal static class JournalLayout
{
    /// <summary>The vote log and the executed log (JournalLogs.cs).</summary>
    public static bool HasLogs(Epoch epoch) => epoch.Level >= 6;

    /// <summary>The countdowns of keys with a time to live (CountdownJournal.cs).</summary>
    public static bool HasCountdowns(Epoch epoch) => epoch.Level >= 7;
}
