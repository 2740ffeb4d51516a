using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>Requests a membership change. The sender gets a <see cref="ChangeEnded"/>.</summary>
/// <param name="Add">The replicas to add as voters.</param>
/// <param name="Remove">The voters to remove.</param>
public sealed record ChangeMembers(IReadOnlyList<ReplicaId> Add, IReadOnlyList<ReplicaId> Remove) : IColdMessage;

/// <summary>How a <see cref="ChangeMembers"/> ended.</summary>
/// <param name="Epoch">The newest epoch that this replica knows.</param>
/// <param name="Error">Null if the change has taken effect. Otherwise a one-line error message.</param>
public sealed record ChangeEnded(EpochView Epoch, string? Error) : IColdMessage
{
    /// <summary>Ends the error of a proposal that timed out, which may be decided when other voters return.</summary>
    internal const string MayComplete = "the change may still complete";
}

/// <summary>
/// Asks a replica for the newest epoch that it knows. The answer is an <see cref="EpochView"/>. A joining node uses it
/// to learn who the voters are.
/// </summary>
public sealed record EpochRequest : IColdMessage
{
    public static readonly EpochRequest Instance = new();
}

/// <summary>An <see cref="Epochs.Epoch"/> as plain data.</summary>
public sealed record EpochView(long Number, IReadOnlyList<ReplicaId> Voters, IReadOnlyList<ReplicaId> Before)
    : IColdMessage
{
    /// <summary>The epoch in a form that Hyperion writes.</summary>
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
