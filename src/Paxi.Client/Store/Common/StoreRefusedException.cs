using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>The store refused a command, which had no effect. <see cref="Fault"/> gives the reason.</summary>
public sealed class StoreRefusedException : PaxiFailedException
{
    /// <summary>Creates the exception from a failed reply.</summary>
    /// <exception cref="ArgumentException">
    /// The reply's <see cref="Reply.Store"/> is not a <see cref="StoreRefusal"/>.
    /// </exception>
    public StoreRefusedException(Reply reply)
        : base(reply)
    {
        (Fault, OldestRevision) = reply.Store as StoreRefusal
            ?? throw new ArgumentException("the reply contains no refusal", nameof(reply));
    }

    /// <summary>The reason for the refusal.</summary>
    public StoreFault Fault { get; }

    /// <summary>
    /// With <see cref="StoreFault.Compacted"/>: the oldest revision that can still be read or watched from.
    /// </summary>
    public long OldestRevision { get; }

    /// <inheritdoc cref="StoreRefusal.IsReset"/>
    public bool IsReset => Reply.Store is StoreRefusal { IsReset: true };

    /// <summary>
    /// A linearizable read found the store at a revision below one that was seen before the read was sent.
    /// </summary>
    internal static StoreRefusedException WentBack(long seen, long revision) =>
        new(Replies.Failed(FormattableString.Invariant(
        $"{StoreRefusals.Reset}: it went back from revision {seen} to {revision}; load the keys again")) with
        {
            Store = new StoreRefusal(StoreFault.Compacted, revision + 1) { Revision = revision, IsReset = true },
        });

    internal static StoreRefusedException Of(StoreFault fault, string error) =>
        new(Replies.Failed(error) with { Store = new StoreRefusal(fault, 0) });
}
