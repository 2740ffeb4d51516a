using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Core.Commands;

/// <summary>
/// The reads with which the .NET client finds out whether a cluster works and what it offers. Released clients send
/// them too, so every user who may read some key may send them.
/// </summary>
internal static class ClientProbes
{
    public static Get Health { get; } = new("paxi/health");

    public static Scan Revisions { get; } = new(KeyRange.Of("revisions")) { CountOnly = true };

    public static ListLeases Leases { get; } = new(long.MaxValue);

    /// <param name="command">A decoded command, which has no read mode and no timeout.</param>
    public static bool Contains(Command command) => command == Health || command == Revisions || command == Leases;
}
