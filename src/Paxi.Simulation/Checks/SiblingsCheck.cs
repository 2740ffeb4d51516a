using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks protocols that keep concurrent versions (siblings) of a key (register), as Dynamo does. A version may
/// disappear only if a later one replaces it, and an acknowledged version must have been on W disks and must reach its
/// owners. The check does not trust the protocol's version vectors. A write with a context replaces what readers were
/// shown with that context, a plain write replaces all lower versions, and replacement is transitive.
/// </summary>
/// <param name="book">The voters of each epoch.</param>
/// <param name="placed">Tracks the owners, and the versions that each replica has reported since it started.</param>
internal sealed class SiblingsCheck(EpochBook book, ReplicasConvergeCheck placed) : Check
{
    private readonly SortedDictionary<string, Register> _registers = new(StringComparer.Ordinal);
    private readonly Dictionary<UInt128, string?> _issued = [];
    private readonly Dictionary<ReplicaId, int> _starts = [];
    private Spread? _spread;

    public override string Name => "versions survive";

    public override string Source => "DeCandia et al., Dynamo (2007), sections 4.3 to 4.6";

    public override void Spreads(ReplicaId replica, Spread spread) => _spread = spread;

    public override void Restarted(ReplicaId replica) => _starts[replica] = _starts.GetValueOrDefault(replica) + 1;

    public override void Shows(
        ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings, string context)
    {
        var known = RegisterOf(register);
        known.Shown.Add((context, [.. siblings.OrderDescending()]));
        known.Contexts[context] = known.PastOf(siblings).Union(known.Contexts.GetValueOrDefault(context, Past.None));
    }

    public override void Writes(
        ReplicaId replica, string register, RegisterVersion version, string? context, ReadOnlyMemory<byte> command)
    {
        var known = RegisterOf(register);
        known.Values[version] = _issued.GetValueOrDefault(BatchView.DigestOf(command.Span));
        var seen = context is null ? new Past(version, []) : known.Contexts.GetValueOrDefault(context, Past.None);
        var start = _starts.GetValueOrDefault(replica);
        if (known.Pasts.ContainsKey(version)
            && !(known.OnlyInMemory.TryGetValue(version, out var givenIn) && givenIn < start))
        {
            Violate($"{replica} gives version {version} of {register} to a second write");
        }

        known.Pasts[version] = seen with { Versions = seen.Versions.Add(version) };
        if (context is not null)
        {
            known.OnlyInMemory[version] = start;
        }

        if (placed.OwnersOf(register).Count is var owners
            && owners < Math.Min(_spread?.Copies ?? 0, book.Newest.Voters.Length))
        {
            Violate($"{register} has {owners} distinct owners, not {_spread!.Copies}");
        }
    }

    public override void Holds(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings)
    {
        var known = RegisterOf(register);
        foreach (var sibling in siblings)
        {
            known.OnlyInMemory.Remove(sibling);
            if (!known.Pasts.ContainsKey(sibling))
            {
                Violate($"{replica} holds version {sibling} of {register}, which nobody has written");
            }
            else if (known.Cover(siblings.Where(other => other != sibling), sibling))
            {
                Violate($"{replica} holds version {sibling} of {register} beside one that has replaced it");
            }
        }

        var previousSiblings = known.Held.GetValueOrDefault(replica, []);
        known.Held[replica] = [.. siblings];
        known.EverHeld.UnionWith(siblings.Select(sibling => (replica, sibling)));

        // A replica that drops a register must have handed it off to other replicas.
        var rest = siblings.Count > 0 ? siblings : known.Held.Values.SelectMany(static held => held).Concat(known.Lost);
        foreach (var gone in previousSiblings.Where(version => !known.Cover(rest, version)))
        {
            Violate(siblings.Count > 0
                ? $"version {gone} of {register} is gone from {replica}, and none that it holds has replaced it"
                : $"{replica} drops version {gone} of {register}, which nobody else has");
        }
    }

    public override void Serves(ReplicaId replica, string register, RegisterVersion version)
    {
        var known = RegisterOf(register);
        known.Acknowledged.Add(version);
        var holders = known.EverHeld.Where(held => known.Cover([held.Version], version))
            .DistinctBy(static held => held.Replica).Count();
        var needed = Math.Min(_spread?.Acknowledging ?? 1, book.QuorumsOf(book.EpochOf(replica)).Members.Length);
        if (holders < needed)
        {
            Violate(
                $"{replica} acknowledges version {version} of {register}, which {holders} had on disk, not {needed}");
        }
    }

    public override void LostDisk(ReplicaId replica)
    {
        foreach (var known in _registers.Values)
        {
            known.Lost.AddRange(known.Held.Remove(replica, out var held) ? held : []);
        }
    }

    /// <summary>Describes an acknowledged version that an owner lacks, or returns null.</summary>
    /// <param name="broken">Exempt replicas. Versions that only they or lost disks had are ignored.</param>
    public string? FindMissing(IReadOnlyCollection<ReplicaId> broken)
    {
        foreach (var (register, known) in _registers)
        {
            var reachable = known.PastOf(
                known.Held.Where(held => !broken.Contains(held.Key)).SelectMany(static held => held.Value));
            var away = known.PastOf(
                broken.SelectMany(replica => known.Held.GetValueOrDefault(replica, [])).Concat(known.Lost));
            foreach (var owner in placed.OwnersOf(register).Except(broken))
            {
                var own = known.PastOf(placed.HeldBy(owner, register));
                if (known.Acknowledged.FindIndex(one => !own.Has(one) && (reachable.Has(one) || !away.Has(one)))
                    is >= 0 and var at)
                {
                    return $"{owner} has neither the acknowledged version {known.Acknowledged[at]} of {register} nor "
                        + "one that replaced it";
                }
            }
        }

        return null;
    }

    /// <summary>Records the value that the command with this digest writes; null for a delete.</summary>
    internal void Issue(UInt128 body, string? value) => _issued[body] = value;

    /// <summary>Checks that the values which a client read match the versions shown with that context.</summary>
    internal void Read(string register, string?[] values, string context)
    {
        var known = RegisterOf(register);
        if (!known.Shown.Exists(shown =>
            shown.Context == context && shown.Versions.Select(known.Values.GetValueOrDefault).SequenceEqual(values)))
        {
            Violate(
                $"a client reads {values.Length} siblings of {register} that are not the values of the versions "
                + "under their context");
        }
    }

    /// <summary>The value of the latest version that these owners hold.</summary>
    internal string? LatestValue(string register, IEnumerable<ReplicaId> owners) =>
        RegisterOf(register).Values.GetValueOrDefault(
            owners.SelectMany(owner => placed.HeldBy(owner, register)).DefaultIfEmpty().Max());

    private Register RegisterOf(string register) =>
        _registers.TryGetValue(register, out var known) ? known : _registers[register] = new Register();

    /// <summary>A causal past: all versions up to the floor, plus the listed ones.</summary>
    private sealed record Past(RegisterVersion Floor, ImmutableHashSet<RegisterVersion> Versions)
    {
        public static readonly Past None = new(default, []);

        public bool Has(RegisterVersion version) => version <= Floor || Versions.Contains(version);

        public Past Union(Past other) => new(Floor > other.Floor ? Floor : other.Floor, Versions.Union(other.Versions));
    }

    private sealed class Register
    {
        /// <summary>Maps each version to itself and the versions that it replaces.</summary>
        public Dictionary<RegisterVersion, Past> Pasts { get; } = [];

        /// <summary>
        /// The writes with a context that are on no disk yet, with their coordinator's start count. Such a write is not
        /// sent before it is synced, so its version may be reused after a crash.
        /// </summary>
        public Dictionary<RegisterVersion, int> OnlyInMemory { get; } = [];

        public Dictionary<string, Past> Contexts { get; } = [];

        public Dictionary<RegisterVersion, string?> Values { get; } = [];

        public List<(string Context, RegisterVersion[] Versions)> Shown { get; } = [];

        /// <summary>The versions on each replica's disk. A restart does not clear them.</summary>
        public Dictionary<ReplicaId, RegisterVersion[]> Held { get; } = [];

        public HashSet<(ReplicaId Replica, RegisterVersion Version)> EverHeld { get; } = [];

        public List<RegisterVersion> Lost { get; } = [];

        public List<RegisterVersion> Acknowledged { get; } = [];

        public Past PastOf(IEnumerable<RegisterVersion> versions) =>
            versions.Distinct().Aggregate(Past.None, (all, one) => all.Union(Pasts.GetValueOrDefault(one, Past.None)));

        public bool Cover(IEnumerable<RegisterVersion> held, RegisterVersion version) =>
            held.Any(one => Pasts.GetValueOrDefault(one, Past.None).Has(version));
    }
}
