using Akka.Event;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Gateway;

/// <summary>The read modes in which this replica serves requests.</summary>
internal sealed class ReadModes(ReplicaContext context, ProtocolPromises promises, ILoggingAdapter log)
{
    private bool _hasWarnedOfLeases;

    public bool Offers(ReadMode mode)
    {
        foreach (var offered in promises.ReadModes)
        {
            if (offered == mode)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the block in the mode in which it can be served. That differs only if leases are off.</summary>
    public IncomingBatch InAvailableMode(IncomingBatch batch)
    {
        if (batch.Mode != ReadMode.Leader || !promises.OwnerLeases || context.AllowsOwnerLeases)
        {
            return batch;
        }

        if (!_hasWarnedOfLeases)
        {
            _hasWarnedOfLeases = true;
            log.Warning(
                "Reads in the mode leader are served as in the mode log, because owner leases are not enabled in this "
                    + "cluster. To enable them, upgrade every replica and run `paxi placement apply FILE`. They also "
                    + "need grid.rows = off.");
        }

        // A voter's protocol serves such a read from the log by itself. A non-voter forwards it as a log read.
        return context.Quorums.IndexOf(context.Self) >= 0
            ? batch
            : new IncomingBatch(batch, batch.Session, batch.Request, ReadMode.Log, batch.Origin, batch.Hops);
    }
}
