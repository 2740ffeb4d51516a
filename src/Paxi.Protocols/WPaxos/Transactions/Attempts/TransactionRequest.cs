using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>A transaction that a client has requested, across its attempts at this replica.</summary>
/// <param name="Objects">In ascending order. The sessions of the first one record the outcome.</param>
/// <param name="Request">A request with exactly one command.</param>
/// <param name="Since">When the request arrived.</param>
internal sealed record TransactionRequest(ObjectKey[] Objects, OwnedRequest Request, TimeSpan Since)
{
    /// <summary>The number of its attempts that have failed.</summary>
    public int Failures { get; init; }

    /// <summary>Whether a prefetch has taken its objects. They may have been lost again since.</summary>
    public bool IsPrefetched { get; init; }

    /// <inheritdoc cref="TransactionRoutes.OriginOf"/>
    public ReplicaId Origin { get; init; }

    /// <summary>Why it is to be refused, or null.</summary>
    public string? Refusal { get; private init; }

    public (ulong Session, long Sequence) Command
    {
        get
        {
            var reader = new BatchReader(Request.Batch);
            _ = reader.NextBlock() && reader.NextCommand();
            return (reader.Session, reader.Sequence);
        }
    }

    /// <inheritdoc cref="OwnedRequest.MayBeCopy"/>
    public TransactionRequest AsCopy() => this with { Request = Request with { MayBeCopy = true } };

    /// <summary>A refusal needs only the first object, even if the others have no quorum.</summary>
    public TransactionRequest RefusedFor(string reason) => this with { Objects = Objects[..1], Refusal = reason };
}
