using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>Requests a membership change. The sender gets a <see cref="ChangeEnded"/>.</summary>
/// <param name="Add">The replicas to add as voters.</param>
/// <param name="Remove">The voters to remove.</param>
internal sealed record ChangeMembers(IReadOnlyList<ReplicaId> Add, IReadOnlyList<ReplicaId> Remove) : IControlMessage;

/// <summary>How a <see cref="ChangeMembers"/> ended.</summary>
/// <param name="Epoch">The newest epoch that this replica knows.</param>
/// <param name="Error">Null if the change has taken effect. Otherwise a one-line error message.</param>
public sealed record ChangeEnded(EpochView Epoch, string? Error) : IControlMessage
{
    /// <summary>
    /// Encodes an unknown outcome at the end of <see cref="Error"/>. It is part of the wire format, because
    /// 1f541300 cannot read this message with another field.
    /// </summary>
    private const string UnknownMarker = "; the change may still complete";

    /// <summary>The start of <see cref="Error"/> while another change runs. It is part of the wire format.</summary>
    internal const string Busy = "the members are being changed already";

    /// <summary>
    /// The start of <see cref="Error"/> if a join would lower the fault tolerance. It is part of the wire format.
    /// </summary>
    internal const string Deferred = "a vote for";

    internal bool IsDeferred => Error?.StartsWith(Deferred, StringComparison.Ordinal) == true;

    internal bool IsBusy => Error?.StartsWith(Busy, StringComparison.Ordinal) == true;

    /// <summary>Whether a running voter has found that the request would change nothing.</summary>
    internal bool IsRedundant => Error == Redundant(Epoch.Voters);

    internal ChangeOutcome Outcome =>
        Error is null ? ChangeOutcome.Done
        : Error.EndsWith(UnknownMarker, StringComparison.Ordinal) ? ChangeOutcome.Unknown
        : ChangeOutcome.Refused;

    /// <summary>Why the change was refused, or why its outcome is unknown. It is empty if the change is done.</summary>
    internal string Reason => Outcome == ChangeOutcome.Unknown ? Error![..^UnknownMarker.Length] : Error ?? "";

    /// <summary>The error of a request that would change nothing. It is part of the wire format.</summary>
    internal static string Redundant(IEnumerable<ReplicaId> voters) =>
        $"the voters are {string.Join(", ", voters)} already";

    internal static ChangeEnded Done(Epoch epoch) => new(EpochView.Of(epoch), null);

    internal static ChangeEnded Refused(Epoch epoch, string reason) => new(EpochView.Of(epoch), reason);

    internal static ChangeEnded Unknown(Epoch epoch, string reason) => new(EpochView.Of(epoch), reason + UnknownMarker);
}

/// <summary>The result of a request to change the voters or the placement.</summary>
internal enum ChangeOutcome
{
    /// <summary>The change has taken effect.</summary>
    Done,

    /// <summary>The change was not begun or was rolled back, and this request has no later effect.</summary>
    Refused,

    /// <summary>The change may have taken effect, or may do so later.</summary>
    Unknown,
}

/// <summary>
/// Asks a replica for the newest epoch that it knows. The answer is an <see cref="EpochView"/>. A joining node uses it
/// to learn who the voters are.
/// </summary>
internal sealed record EpochRequest : IControlMessage
{
    public static readonly EpochRequest Instance = new();
}

/// <summary>An <see cref="Epochs.Epoch"/> as plain data.</summary>
public sealed record EpochView(long Number, IReadOnlyList<ReplicaId> Voters, IReadOnlyList<ReplicaId> Before)
    : IControlMessage
{
    /// <summary>Converts an epoch to plain data that the Hyperion serializer can write.</summary>
    public static EpochView Of(Epoch epoch)
    {
        ArgumentNullException.ThrowIfNull(epoch);
        return new EpochView(epoch.Number, epoch.Voters.ToArray(), epoch.Before.ToArray());
    }

    /// <summary>Converts the view back to an epoch.</summary>
    /// <exception cref="ArgumentException">
    /// There are no voters, a voter is listed twice, or the number is below 1.
    /// </exception>
    public Epoch ToEpoch() => new(Number, [.. Voters], [.. Before]);
}
