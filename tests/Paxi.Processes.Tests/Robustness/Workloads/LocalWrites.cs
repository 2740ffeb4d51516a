using Paxi.Actors.Clients;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>A client writes a key that nobody else uses, so that <c>wpaxos</c> should keep it in its zone.</summary>
internal sealed class LocalWrites(Round round, PaxiClient client, Replica home)
    : Workload(round, $"the writes of the client at {home.Id}")
{
    private volatile int _ownerZone;

    public int HomeZone => home.Zone;

    /// <summary>The zone of the replica that proposed the last write.</summary>
    public int OwnerZone => _ownerZone;

    protected override IEnumerable<Func<CancellationToken, Task>> Steps => [WriteAsync];

    private async Task WriteAsync(CancellationToken stop)
    {
        var reply = await client.SendAsync(new Set(Round.Key($"local/{home.Id}"), new byte[8]), stop);
        _ownerZone = reply.Error is null ? reply.Leader.Zone : throw new PaxiUnknownOutcomeException(reply);
        Succeeded();
    }
}
