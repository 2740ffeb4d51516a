namespace Paxi.Actors.Links;

/// <summary>The totals that the links report in their status.</summary>
internal sealed class LinkCounters
{
    /// <summary>The outgoing envelopes, including those that were dropped.</summary>
    public long Envelopes { get; set; }

    /// <summary>The blocks of commands that clients have sent.</summary>
    public long Requests { get; set; }

    /// <summary>The incoming messages that no replica with this cluster ID and these settings should send.</summary>
    public long Refused { get; set; }

    /// <summary>
    /// The incoming messages that were dropped because their role was not running in their epoch, because they came
    /// from a second process with a peer's ID, or because either replica may have diverged.
    /// </summary>
    public long Missed { get; set; }
}
