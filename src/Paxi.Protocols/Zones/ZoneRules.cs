using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Zones;

/// <summary>Whether a group holds and serves an object. ZoneMessages.cs describes the design.</summary>
internal enum Custody : byte
{
    None,

    /// <summary>The group executes the object's commands.</summary>
    Serving,

    /// <summary>The group keeps a state in <see cref="Row.State"/>, but executes no commands on it.</summary>
    Suspended,
}

/// <summary>A group's record of an object. Its ballots count that object's moves, and never decrease.</summary>
internal sealed record Row
{
    public static readonly Row Unknown = new();

    public Custody Custody { get; init; }

    public long Ballot { get; init; }

    /// <summary>In the wide group: the zone that serves in <see cref="Ballot"/>.</summary>
    public int Zone { get; init; }

    /// <summary>The highest ballot known.</summary>
    public long NextBallot { get; init; }

    /// <summary>In the wide group: the zone that is to serve in <see cref="NextBallot"/>.</summary>
    public int NextZone { get; init; }

    /// <summary>Counts the writes in the current ballot, if <see cref="ZoneRules.HasCopies"/> is set.</summary>
    public long Version { get; init; }

    /// <summary>In the wide group: the number of consecutive moves that returned to their source.</summary>
    public byte FailedMoves { get; init; }

    /// <summary>The encoded object. It is saved when the group stops serving it, and loaded when it starts.</summary>
    public byte[] State { get; init; } = [];

    public bool IsMoving => NextBallot > Ballot;

    public bool Serves => Custody == Custody.Serving;
}

/// <summary>An object as one replica sees it. Either row may lag behind its log.</summary>
/// <param name="Here">The replica's zone.</param>
/// <param name="Wide">The row of the wide group.</param>
/// <param name="Local">The row of the zone's group.</param>
internal readonly record struct View(ObjectKey Object, int Here, Row Wide, Row Local)
{
    public Row In(int group) => group == ZoneRules.Wide ? Wide : Local;
}

/// <summary>A step to send, and the group that must log it.</summary>
internal sealed record PendingStep(int Group, Step Step)
{
    /// <summary>How long to wait before the step is first sent.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>Whether the current state is filled in at sending. Until then, an old one estimates the size.</summary>
    public bool IsCopy { get; init; }

    /// <summary>Whether it is relayed by another replica, as every second attempt is, to avoid a broken link.</summary>
    public bool IsDetour { get; init; }

    /// <summary>A fallback that is sent instead when the step has been pending for that long.</summary>
    public (TimeSpan After, PendingStep PendingStep)? Instead { get; init; }
}

/// <summary>A protocol that moves objects, as pure functions of rows. A group's ID is its zone number.</summary>
internal abstract class ZoneRules
{
    /// <summary>The ID of the wide group, which contains all replicas.</summary>
    public const int Wide = 0;

    /// <summary>The protocol's name for the wide group.</summary>
    public abstract string WideName { get; }

    /// <summary>Whether the wide group has a copy of every object, and serves those that it has no row for.</summary>
    public virtual bool HasCopies => false;

    /// <summary>Returns the row after a step, or the same instance if the step has no effect.</summary>
    public abstract Row Apply(Row row, Step step);

    /// <summary>The next step that this replica's zone must send for the object; null if there is none.</summary>
    public abstract PendingStep? NextStep(View view);

    /// <summary>The group that is to serve a command on these objects.</summary>
    /// <param name="asked">The zone that the client asked.</param>
    public abstract int GroupFor(IReadOnlyList<View> views, int asked);

    /// <summary>The step that brings an object to a group where a command waits; null if it is on its way.</summary>
    public abstract PendingStep? Fetch(View view, int group);

    /// <summary>Whether the steal policy may move the objects that this group serves.</summary>
    public abstract bool HandsOver(int group);

    /// <summary>The step that moves an object to the zone that the policy chose; null if it cannot move.</summary>
    public abstract PendingStep? HandOver(View view, int zone);

    /// <summary>The row of an object that the group has never heard of.</summary>
    public Row FirstRow(int group) => group == Wide && HasCopies ? Served : Row.Unknown;

    private static Row Served { get; } = new() { Custody = Custody.Serving };
}
