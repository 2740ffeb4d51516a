using Paxi.Actors.Epochs;

namespace Paxi.Protocols.WPaxos;

/// <summary>The two logs in a WPaxos journal are written from level 6 on. They are read at every level.</summary>
internal static class JournalLayout
{
    public static bool HasLogs(Epoch epoch) => epoch.Level >= 6;
}
