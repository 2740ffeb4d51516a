namespace Paxi.Protocols.WPaxos;

// A sweep begins when dead keys take a quarter of the quota that the live keys leave, and at least 1/32 of the whole
// quota. It also begins when they take 8 MiB. It normally erases only keys that have been dead for
// sessions.result-retention.

/// <summary>Decides when dead keys take enough space for a sweep, which erases them but pauses requests.</summary>
/// <param name="Used">The bytes that count towards the quota, including those of dead keys.</param>
/// <param name="Quota">Null if the replica has none.</param>
/// <param name="Configured">The setting <c>store.reclaim-bytes</c>.</param>
internal readonly record struct SweepTrigger(long Dead, long Used, long? Quota, long Configured)
{
    /// <summary>Sets the lowest threshold. An almost full store would otherwise pause for every few deletes.</summary>
    private const int MaxSweepsPerQuota = 32;

    /// <summary>A large quota does not postpone a sweep beyond this, which is enough for a full list.</summary>
    private const long LargeBytes = 8 << 20;

    /// <summary>The size of the dead keys at which a sweep begins.</summary>
    public long Threshold => this switch
    {
        { Configured: > 0 } => Configured,
        { Quota: { } quota } => Math.Clamp(Math.Max((quota - Live) / 4, quota / MaxSweepsPerQuota), 1, LargeBytes),
        _ => long.MaxValue,
    };

    /// <summary>Whether dead keys take half of the room that the live keys leave.</summary>
    public bool IsUrgent => Dead >= Quota - Used;

    /// <summary>Which dead keys to erase. Young ones count only if the store fills faster than they age.</summary>
    public DeadKeyAge Wanted
    {
        get
        {
            if (Dead < Threshold)
            {
                return DeadKeyAge.None;
            }

            return Dead / 2 >= Threshold || IsUrgent ? DeadKeyAge.Acknowledged : DeadKeyAge.Old;
        }
    }

    /// <summary>A sweep that would free less is cancelled.</summary>
    public long MinBytes => (Threshold / 2) + 1;

    /// <summary>
    /// The size of the candidates that a sweep needs. Unless it wants young keys too, this includes a margin for the
    /// keys that voters refuse.
    /// </summary>
    public long MinListedBytes => Wanted == DeadKeyAge.Acknowledged ? MinBytes : Threshold;

    private long Live => Math.Max(0, Used - Dead);
}
