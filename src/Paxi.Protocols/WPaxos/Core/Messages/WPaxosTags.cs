namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The wire tag of each message, in ascending order. Replicas of different releases talk to each other, so a tag never
/// changes and is never reused. Add a new message at the end, and register it in <see cref="WPaxosWire"/>.
/// </summary>
internal static class WPaxosTags
{
    public const byte Prepare = 64;
    public const byte Promise = 65;
    public const byte Reject = 66;
    public const byte Accepts = 67;
    public const byte Accepted = 68;
    public const byte DecidedUpTo = 69;
    public const byte Decided = 70;
    public const byte StateRequest = 71;
    public const byte ObjectState = 72;
    public const byte PeerHeartbeat = 73;
    public const byte TableRequest = 74;
    public const byte TableDigests = 75;
    public const byte TableEntries = 76;
    public const byte Handover = 77;
    public const byte Confirm = 78;
    public const byte Confirmed = 79;

    public const byte HoldingsRequest = 84;
    public const byte Holdings = 85;
    public const byte NoQuorum = 86;
    public const byte Demand = 87;
    public const byte PartialHeartbeat = 88;
    public const byte Renew = 89;
    public const byte Renewed = 90;
    public const byte ReleaseLease = 91;

    public const byte Announced = 94;
    public const byte RecentRequest = 95;
    public const byte RecentSlots = 96;
    public const byte SweepStep = 97;
    public const byte SweepAnswer = 98;
    public const byte SweepCancelled = 99;
    public const byte ErasedSessionsRequest = 100;
    public const byte ErasedSessionsKnown = 101;
    public const byte HeartbeatDeferred = 102;
    public const byte CopyAdvanced = 103;
    public const byte BulkStateRequest = 104;
    public const byte BulkStates = 105;
    public const byte PartialStep = 106;
    public const byte SweepRefused = 107;
    public const byte SweepsApplied = 108;

    public const byte RetiringStep = 112;

    public const byte Claims = 116;
    public const byte StatePart = 117;
    public const byte CoverageQuery = 118;
    public const byte CoverageKnown = 119;

    public const byte PrepareRange = 124;
    public const byte RangePromise = 125;
    public const byte HigherRange = 126;
    public const byte CommitsRequest = 127;
    public const byte CommitsKnown = 128;
    public const byte DeletingStep = 129;
}
