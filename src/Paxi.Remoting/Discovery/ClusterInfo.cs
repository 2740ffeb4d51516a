using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Security;

namespace Paxi.Actors.Discovery;

/// <summary>
/// The description of a cluster that a replica gives to a node or client without a configuration file. The same JSON is
/// used over REST, over Akka.Remote and on disk. Unknown fields are ignored.
/// </summary>
/// <param name="From">The replica that provides the description.</param>
/// <param name="Founder">The first replica of the initial configuration. It seeds Akka.Cluster while it votes.</param>
/// <param name="Deployment">The cluster ID, or 0 while there is none.</param>
/// <param name="Epoch">The membership; null while the replica is starting and knows only its configuration.</param>
/// <param name="Replicas">The voters whose addresses are known, and those that run without a vote.</param>
/// <param name="Settings">The cluster-wide settings (<see cref="SharedSettings"/>).</param>
internal sealed partial record ClusterInfo(
    ReplicaId From, ReplicaId Founder, ulong Deployment, Epoch? Epoch, ImmutableArray<ReplicaAddress> Replicas,
    ImmutableSortedDictionary<string, string> Settings)
{
    /// <summary>The actor that provides it, under <c>/user</c> or <c>/user/paxi</c>.</summary>
    public const string ActorName = "roster";

    /// <summary>The message that this actor answers with the JSON.</summary>
    public const string Question = "configuration";

    public const int MaxBytes = 256 << 10;
    public const int MaxReplicas = 4 * VoteSet.MaxMembers;

    private const int Format = 1;
    private const int MaxSettings = 512;
    private const int MaxRoundTripMilliseconds = 1000;
    private const string RoundTripsField = "emulated_round_trips_ms";
    private const string ClusterIdKey = "client.cluster-id";

    /// <summary>The keys of <see cref="Settings"/> that are not in the sender's own file.</summary>
    public ImmutableArray<string> InheritedKeys { get; init; } = [];

    /// <summary>Whether that actor also takes the requests of <c>AdminWire</c>.</summary>
    public bool ServesAdmin { get; init; }

    /// <summary>Whether it serves the steps of a backup, although it lacks <see cref="ServesAdmin"/>.</summary>
    public bool ServesBackups { get; init; }

    /// <summary>Whether it serves what a restore needs, although it lacks <see cref="ServesAdmin"/>.</summary>
    public bool ServesRestores { get; init; }

    /// <summary>
    /// Whether it takes the changes of <see cref="AdminWire.IsRestricted"/>, although it lacks
    /// <see cref="ServesAdmin"/>. They are for a caller on its machine whom the REST address does not recognize.
    /// </summary>
    public bool ServesChanges { get; init; }

    /// <summary>Only on disk: whether the replica learned of its cluster from a peer, and restarts that way.</summary>
    public bool HasJoined { get; init; }

    /// <summary>
    /// Null unless the sender has no data and follows seed nodes. It then lists the founders of a new cluster, or none
    /// while the sender has not found all of them.
    /// </summary>
    public ImmutableArray<ReplicaId>? InitialVoters { get; init; }

    /// <summary>Why the sender has not started its replica, in one line; null once it has.</summary>
    public string? Waiting { get; init; }

    /// <summary>
    /// The nodes that have recently sent an <see cref="IdClaim"/> for <see cref="From"/>. Null on disk and before the
    /// replica starts.
    /// </summary>
    public ImmutableArray<Address>? IdClaims { get; init; }

    /// <summary>
    /// The milliseconds from each zone to each other, from zone 1 on, if the sender emulates regions. Otherwise, and on
    /// disk, it is empty.
    /// </summary>
    public ImmutableArray<ImmutableArray<int>> EmulatedRoundTrips { get; init; } = [];

    /// <summary>Zero unless both zones are in emulated regions.</summary>
    public TimeSpan EmulatedRoundTrip(int fromZone, int toZone) =>
        Math.Min(fromZone, toZone) >= 1 && Math.Max(fromZone, toZone) <= EmulatedRoundTrips.Length
            ? TimeSpan.FromMilliseconds(EmulatedRoundTrips[fromZone - 1][toZone - 1])
            : TimeSpan.Zero;

    public bool Serves(AdminOperation operation) => ServesAdmin || operation switch
    {
        AdminOperation.Bootstrap or AdminOperation.UploadPart => true,
        AdminOperation.Backup => ServesBackups,
        AdminOperation.ReadStatus or AdminOperation.ReadEpoch or AdminOperation.RaiseFloors => ServesRestores,
        _ => false,
    };

    public ReplicaAddress? Find(ReplicaId id) => Replicas.FirstOrDefault(replica => replica.Id == id);

    public bool HasVote(ReplicaId id) => Epoch?.Members.Contains(id) ?? true;

    /// <summary>Changes the scheme after TLS was turned on or off. HTTP addresses are learned again.</summary>
    public ClusterInfo WithProtocol(string protocol) => this with
    {
        Replicas =
        [
            .. Replicas.Select(replica => replica.Remote.Protocol == protocol
                ? replica
                : new ReplicaAddress(replica.Id, replica.Remote.WithProtocol(protocol), null)),
        ],
    };

    /// <summary>Builds client settings that expect this cluster's ID. Unknown settings are ignored.</summary>
    /// <exception cref="ConfigurationException">A setting has an invalid value.</exception>
    public PaxiSettings ForClient(string source, MachineSettings? own = null)
    {
        var settings = Deployment == 0 || Settings.ContainsKey(ClusterIdKey) ? Settings
            : Settings.Add(ClusterIdKey, DeploymentIdentity.Show(Deployment));
        return SharedSettings.Create(
            source, Replicas, settings.Where(static pair => SharedSettings.IsKnown(pair.Key)), own);
    }

    public string ToJson()
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, new JsonWriterOptions { Indented = true }))
        {
            json.WriteStartObject();
            json.WriteNumber("paxi", Format);
            json.WriteString("from", From.ToString());
            json.WriteString("founder", Founder.ToString());
            json.WriteString("deployment", DeploymentIdentity.Show(Deployment));
            json.WriteNumber("epoch", Epoch?.Number ?? 0);
            WriteIds(json, "voters", Epoch?.Voters ?? []);
            WriteIds(json, "before", Epoch?.Before ?? []);
            if (InitialVoters is { } initial)
            {
                WriteIds(json, "initial_voters", initial);
            }

            if (Waiting is not null)
            {
                json.WriteString("waiting", Waiting);
            }

            if (ServesBackups)
            {
                json.WriteBoolean("serves_backups", true);
            }

            if (ServesRestores)
            {
                json.WriteBoolean("serves_restores", true);
            }

            if (ServesChanges)
            {
                json.WriteBoolean("serves_changes", true);
            }

            if (ServesAdmin)
            {
                json.WriteBoolean("serves_admin", true);
            }

            if (HasJoined)
            {
                json.WriteBoolean("joined", true);
            }

            if (IdClaims is { } claims)
            {
                WriteKeys(json, "id_claims", [.. claims.Select(static node => node.ToString())]);
            }

            if (!EmulatedRoundTrips.IsEmpty)
            {
                WriteRoundTrips(json);
            }

            json.WriteStartArray("replicas");
            foreach (var replica in Replicas)
            {
                json.WriteStartObject();
                json.WriteString("id", replica.Id.ToString());
                json.WriteString("address", replica.Remote.ToString());
                json.WriteString("http_address", replica.Rest?.GetLeftPart(UriPartial.Authority));
                if (replica.Etcd is { } etcd)
                {
                    json.WriteString("etcd_address", etcd.GetLeftPart(UriPartial.Authority));
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteStartObject("settings");
            foreach (var (key, value) in Settings)
            {
                json.WriteString(key, value);
            }

            json.WriteEndObject();
            json.WriteStartObject("sources");
            WriteKeys(json, "own", [.. Settings.Keys.Except(InheritedKeys)]);
            json.WriteEndObject();
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.ToArray());
    }

    /// <summary>Returns null if the JSON is invalid, exceeds a limit or has control characters in a string.</summary>
    public static ClusterInfo? Parse(string text)
    {
        try
        {
            Require(Encoding.UTF8.GetByteCount(text) <= MaxBytes);
            using var document = JsonDocument.Parse(text);
            var root = document.RootElement;
            Require(root.GetProperty("paxi").GetInt32() == Format);
            var number = root.GetProperty("epoch").GetInt64();
            var info = new ClusterInfo(
                Id(root.GetProperty("from")), Id(root.GetProperty("founder")),
                Convert.ToUInt64(Text(root.GetProperty("deployment")), 16),
                number == 0 ? null
                    : new Epoch(number, Ids(root.GetProperty("voters")), Ids(root.GetProperty("before"))),
                [.. root.GetProperty("replicas").EnumerateArray().Select(Replica)],
                root.GetProperty("settings").EnumerateObject()
                    .Where(static pair => !IsRemovedSetting(pair.Name))
                    .ToImmutableSortedDictionary(
                        static pair => pair.Name, static pair => Text(pair.Value), StringComparer.Ordinal))
            {
                InitialVoters = number == 0 && root.TryGetProperty("initial_voters", out var ids) ? Ids(ids) : null,
                Waiting = root.TryGetProperty("waiting", out var waiting) ? Text(waiting) : null,
                IdClaims = root.TryGetProperty("id_claims", out var claims) ? Nodes(claims) : null,
                ServesAdmin = root.TryGetProperty("serves_admin", out var serves) && serves.GetBoolean(),
                ServesBackups = root.TryGetProperty("serves_backups", out var backups) && backups.GetBoolean(),
                ServesRestores = root.TryGetProperty("serves_restores", out var restores) && restores.GetBoolean(),
                ServesChanges = root.TryGetProperty("serves_changes", out var changes) && changes.GetBoolean(),
                EmulatedRoundTrips = root.TryGetProperty(RoundTripsField, out var rows) ? RoundTrips(rows) : [],
                HasJoined = root.TryGetProperty("joined", out var joined) && joined.GetBoolean(),
            };
            Require(info.Replicas.Length <= MaxReplicas && info.Find(info.From) is not null);
            Require(info.Replicas.DistinctBy(static replica => replica.Id).Count() == info.Replicas.Length);
            Require(info.Settings.Count <= MaxSettings && info.Settings.Keys.All(KeyForm().IsMatch));
            return info with { InheritedKeys = [.. info.Settings.Keys.Except(OwnKeys(root))] };
        }
        catch (Exception fault) when (fault is JsonException or FormatException or KeyNotFoundException
            or InvalidOperationException or ArgumentException or OverflowException)
        {
            return null;
        }
    }

    private void WriteRoundTrips(Utf8JsonWriter json)
    {
        json.WriteStartArray(RoundTripsField);
        foreach (var row in EmulatedRoundTrips)
        {
            json.WriteStartArray();
            foreach (var milliseconds in row)
            {
                json.WriteNumberValue(milliseconds);
            }

            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    private static ImmutableArray<ImmutableArray<int>> RoundTrips(JsonElement rows)
    {
        var matrix = rows.EnumerateArray()
            .Select(static row => row.EnumerateArray().Select(static time => time.GetInt32()).ToImmutableArray())
            .ToImmutableArray();
        Require(matrix.All(row => row.Length == matrix.Length));
        Require(matrix.All(static row => row.All(static time => time is >= 0 and <= MaxRoundTripMilliseconds)));
        return matrix;
    }

    private static void WriteIds(Utf8JsonWriter json, string name, ImmutableArray<ReplicaId> ids)
    {
        json.WriteStartArray(name);
        foreach (var id in ids)
        {
            json.WriteStringValue(id.ToString());
        }

        json.WriteEndArray();
    }

    private static void WriteKeys(Utf8JsonWriter json, string name, ImmutableArray<string> keys)
    {
        json.WriteStartArray(name);
        foreach (var key in keys)
        {
            json.WriteStringValue(key);
        }

        json.WriteEndArray();
    }

    /// <summary>
    /// A saved description may have these settings, and release 1f541300 sends <c>reserve-v1</c> to every peer. They
    /// are ignored, because an operator can edit neither.
    /// </summary>
    private static bool IsRemovedSetting(string key) => key is "bootstrap" or "reserve-v1";

    /// <summary>Without the field <c>sources</c>, any setting may be inherited.</summary>
    private static IEnumerable<string> OwnKeys(JsonElement root) =>
        root.TryGetProperty("sources", out var sources) ? sources.GetProperty("own").EnumerateArray().Select(Text) : [];

    /// <summary>These addresses come from callers, so an unusable one must not invalidate the description.</summary>
    private static ImmutableArray<Address> Nodes(JsonElement nodes) =>
    [
        .. nodes.EnumerateArray().Select(static node => Contact.FindActorSystem(Text(node))?.Remote).OfType<Address>(),
    ];

    private static ReplicaAddress Replica(JsonElement replica) => new(
        Id(replica.GetProperty("id")),
        RequireUsable(Contact.FindActorSystem(Text(replica.GetProperty("address")))).Remote,
        replica.GetProperty("http_address") is { ValueKind: not JsonValueKind.Null } rest
            ? ReadContact(rest, Contact.HttpScheme).Rest
            : null)
    {
        Etcd = replica.TryGetProperty("etcd_address", out var etcd) ? ReadContact(etcd, Contact.HttpScheme).Rest : null,
    };

    private static Contact ReadContact(JsonElement text, string scheme) =>
        RequireUsable(Contact.Find(Text(text), scheme));

    private static Contact RequireUsable(Contact? place) =>
        place is not null && !Contact.IsAny(place.Host) ? place : throw new FormatException();

    private static ImmutableArray<ReplicaId> Ids(JsonElement ids) =>
        ids.GetArrayLength() <= VoteSet.MaxMembers ? [.. ids.EnumerateArray().Select(Id)] : throw new FormatException();

    private static ReplicaId Id(JsonElement text) =>
        ReplicaId.TryParse(Text(text), out var id) ? id : throw new FormatException();

    private static string Text(JsonElement value) =>
        value.GetString() is { } text && !text.Any(char.IsControl) ? text : throw new FormatException();

    private static void Require(bool holds)
    {
        if (!holds)
        {
            throw new FormatException();
        }
    }

    [GeneratedRegex(@"^[A-Za-z0-9_-]{1,64}(\.[A-Za-z0-9_-]{1,64}){0,7}\z", RegexOptions.CultureInvariant)]
    private static partial Regex KeyForm();
}
