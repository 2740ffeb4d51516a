using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Zones;

/// <summary>What a group has of an object.</summary>
internal enum Custody : byte
{
    None,

    /// <summary>It executes the object's commands.</summary>
    Serving,

    /// <summary>It has a state in <see cref="Row.State"/>, and executes nothing.</summary>
    Frozen,
}

/// <summary>What a group knows of an object. Ballots are the object's own, count its moves, and only rise.</summary>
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

    /// <summary>Rises with the writes of a ballot, where <see cref="ZoneRules.HasCopies"/>.</summary>
    public long Version { get; init; }

    /// <summary>In the wide group: how many moves in a row have ended where they began.</summary>
    public byte FailedMoves { get; init; }

    /// <summary>Filled from the object when a row that served changes; becomes the object when the row begins to serve.</summary>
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

/// <summary>A step, and the group whose log it is for.</summary>
internal sealed record Errand(int Group, Step Step)
{
    /// <summary>It goes this long after it has become due.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>It gets the state and version that the zone has when it goes; until then an older state tells its size.</summary>
    public bool IsCopy { get; init; }

    /// <summary>It goes by way of another replica, as every second try does: the one link may be what is broken.</summary>
    public bool IsDetour { get; init; }

    /// <summary>What goes in its place when it has been due for that long.</summary>
    public (TimeSpan After, Errand Errand)? Instead { get; init; }
}

/// <summary>A protocol that moves objects between groups, as functions of rows. Groups go by their zones' numbers.</summary>
internal abstract class ZoneRules
{
    /// <summary>The group of all replicas.</summary>
    public const int Wide = 0;

    /// <summary>What the protocol calls the wide group.</summary>
    public abstract string WideName { get; }

    /// <summary>Whether the wide group has a copy of every object, and serves those that it has no row for.</summary>
    public virtual bool HasCopies => false;

    /// <summary>Executes a step: the row after it, or the same one.</summary>
    public abstract Row Apply(Row row, Step step);

    /// <summary>The step that the replica's zone owes; null when there is none.</summary>
    public abstract Errand? Owed(View view);

    /// <summary>The group that is to serve a command on these objects.</summary>
    /// <param name="asked">The zone that the client asked.</param>
    public abstract int GroupFor(IReadOnlyList<View> views, int asked);

    /// <summary>The step that brings an object to the group where a command waits for it; null while it is on its way.</summary>
    public abstract Errand? Fetch(View view, int group);

    /// <summary>Whether the policy is asked about the objects that this group serves.</summary>
    public abstract bool HandsOver(int group);

    /// <summary>The step that hands a served object to the zone which the policy has chosen; null when it cannot go.</summary>
    public abstract Errand? HandOver(View view, int zone);

    /// <summary>The row of an object that the group has never heard of.</summary>
    public Row FirstRow(int group) => group == Wide && HasCopies ? Served : Row.Unknown;

    private static Row Served { get; } = new() { Custody = Custody.Serving };
}
