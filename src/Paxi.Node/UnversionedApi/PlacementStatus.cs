using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Node.Common;

namespace Paxi.Node.UnversionedApi;

/// <summary>A <see cref="PlacementRule"/> as JSON.</summary>
internal sealed record RuleDocument(string Prefix, ushort[] Zones, int Fz)
{
    /// <inheritdoc cref="PlacementDocument.Auto"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Auto { get; init; }
}

/// <summary>A <see cref="Placement"/> as JSON. The values have the same meaning as in the configuration.</summary>
internal sealed record PlacementDocument(int Fz, int Fn, RuleDocument?[] Rules)
{
    public static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>Whether the rule has <c>fz = auto</c>. The number is then its value with the current voters.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Auto { get; init; }

    public static PlacementDocument Of(Placement placement, IReadOnlyCollection<ReplicaId> voters)
    {
        var rules = placement.Rules.Select(rule =>
            new RuleDocument(rule.Prefix, [.. rule.Zones], rule.ZoneFaultsAmong(voters)) { Auto = rule.IsAutomatic });
        return new(placement.Default.ZoneFaultsAmong(voters), placement.NodeFaults ?? -1, [.. rules])
        {
            Auto = placement.Default.IsAutomatic,
        };
    }

    /// <summary>The placement of an epoch, or the new one of a joint epoch; null if it has none.</summary>
    public static PlacementDocument? Of(Epoch? epoch) =>
        epoch?.Placement is { } placement ? Of(placement, epoch.Voters) : null;

    /// <summary>Like <see cref="Of(Epoch)"/>, but the old placement of a joint epoch.</summary>
    public static PlacementDocument? InForce(Epoch epoch) => epoch switch
    {
        { IsJoint: false } => Of(epoch),
        { PlacementBefore: { } old } => Of(old, epoch.Before),
        _ => null,
    };

    /// <exception cref="ArgumentException">The rules are invalid.</exception>
    public Placement ToPlacement() =>
        Placement.Of(Auto ? null : Fz, Fn == -1 ? null : Fn, Rules.Select(static rule => rule is null
            ? throw new ArgumentException("a rule is null")
            : PlacementRule.Of(rule.Prefix, rule.Zones, rule.Auto ? null : rule.Fz)));
}

/// <summary>The answer of <see cref="PlacementEndpoint.ReadPath"/>.</summary>
/// <param name="Current">What the cluster guarantees now. In a joint epoch, this is the old side.</param>
/// <param name="Next">The new side of a joint epoch; otherwise null.</param>
/// <param name="Stored">Whether the epoch has the placement. Otherwise it is the grid of the configuration.</param>
/// <param name="OwnerLeases">Whether owners serve reads in the mode <c>leader</c> under a lease.</param>
internal sealed record PlacementStatus(
    long Epoch, string? ClusterId, PlacedVoters Current, PlacedVoters? Next, bool Stored, bool OwnerLeases)
{
    /// <summary>The home zones in this replica's own settings, by prefix.</summary>
    public IReadOnlyDictionary<string, ushort> Homes { get; init; } = new Dictionary<string, ushort>();

    /// <summary>A hash of the cluster ID, voters and rules, which may stay the same across epochs.</summary>
    public string Digest() => Convert.ToHexStringLower(SHA256.HashData(
        JsonSerializer.SerializeToUtf8Bytes(new { ClusterId, Current, Next }, PlacementDocument.Json)));

    /// <summary>Why the cluster can have no placement rules; null if it can.</summary>
    /// <param name="answer">A replica's answer, which decides for a protocol that is not loaded here.</param>
    public static string? FindUnsupported(string algorithm, Config settings, PlacementAnswer? answer = null)
    {
        if (!(KnownProtocols.Named(algorithm)?.Promises.PlacementRules ?? answer is { HasPlacementRules: true }))
        {
            return $"the cluster runs {algorithm}, which has no placement rules; they need algorithm = wpaxos";
        }

        return settings.GetBoolean("grid.rows")
            ? "the cluster has grid.rows = on, and placement rules need it off"
            : null;
    }

    public static PlacementStatus Of(Epoch epoch, Config settings)
    {
        var grid = PlacementSettings.Grid(settings);
        var newest = PlacedVoters.Of(epoch.Voters, epoch.Placement ?? grid);
        return new PlacementStatus(
            epoch.Number, epoch.Identity?.ToString(),
            epoch.IsJoint ? PlacedVoters.Of(epoch.Before, epoch.PlacementBefore ?? grid) : newest,
            epoch.IsJoint ? newest : null,
            epoch.HasPlacement, epoch.HasPlacement && settings.GetTimeSpan("lease.duration") > TimeSpan.Zero)
        {
            Homes = HomeZones.Read(settings).Zones,
        };
    }

    /// <summary>Whether a caller that has read this number and digest knows the epoch's voters and rules.</summary>
    public static bool IsCurrent(long number, string? digest, Epoch epoch, Config settings)
    {
        // A sweep of deleted keys advances the epoch but keeps the voters and rules, so it is not a conflict.
        var beforeSweep = epoch.Number - (epoch.Generation.SweptEpoch == epoch.Number ? 1 : 0);
        var earliest = digest == Of(epoch, settings).Digest() ? 0 : beforeSweep;
        return number >= earliest && number <= epoch.Number;
    }

    /// <summary>Null if the text is not a valid status.</summary>
    public static PlacementStatus? Parse(string text)
    {
        try
        {
            var status = JsonSerializer.Deserialize<PlacementStatus>(text, PlacementDocument.Json);
            _ = status?.Current.Read();
            _ = status?.Next?.Read();
            return status;
        }
        catch (Exception fault) when (fault is JsonException or ArgumentException or FormatException)
        {
            return null;
        }
    }
}

/// <summary>Voters and their placement as JSON. A joint epoch has an old and a new set.</summary>
internal sealed record PlacedVoters(string[] Voters, PlacementDocument Placement)
{
    public static PlacedVoters Of(IReadOnlyCollection<ReplicaId> voters, Placement placement) =>
        new([.. voters.Select(static voter => voter.ToString())], PlacementDocument.Of(placement, voters));

    public (ReplicaId[] Voters, Placement Placement) Read() =>
        ([.. Voters.Select(static voter => ReplicaId.Parse(voter))], Placement.ToPlacement());
}
