using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The settings that must be equal on all replicas, which would otherwise decide or execute differently: the quorums,
/// the number of retained sessions and versions, and the lease duration. Replicas compare a fingerprint of these
/// settings and of their epoch's voters at every contact. The durable settings are also part of the journal's identity.
/// </summary>
internal sealed class AgreedSettings
{
    private const string Majority = "0";

    private AgreedSettings(
        ImmutableArray<KeyValuePair<string, string>> durable, ImmutableArray<KeyValuePair<string, string>> all)
    {
        Durable = durable;
        All = all;
    }

    /// <summary>The settings that the log and the state depend on. They cannot change while data exists.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Durable { get; }

    /// <summary>The durable settings, and those that must only be equal among running replicas.</summary>
    public ImmutableArray<KeyValuePair<string, string>> All { get; }

    /// <summary>A hash of <see cref="All"/>.</summary>
    internal uint Fingerprint => Hash(Show(All));

    private bool HasPlacementRules { get; init; }

    /// <summary>A hash of the effective settings in the epoch and of its voters. Every envelope carries it.</summary>
    public uint FingerprintIn(Epoch epoch)
    {
        ArgumentNullException.ThrowIfNull(epoch);
        return Hash(
            $"{Show([.. WithGridOf(epoch).All.Select(setting => InEpoch(setting, epoch))])} "
            + $"{epoch}{(epoch.Identity is { } identity ? $" {identity}" : "")}");
    }

    /// <summary>The common settings, followed by the protocol's own.</summary>
    /// <param name="settings">The section <c>paxi</c>, with defaults.</param>
    public static AgreedSettings Of(IProtocol protocol, Config settings)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        var common = Of(protocol.Name, settings);
        var (durable, agreed) = (protocol.Settings.Changed(protocol.Settings.Durable, settings),
            protocol.Settings.Changed(protocol.Settings.Agreed, settings));
        return new AgreedSettings([.. common.Durable, .. durable], [.. common.All, .. durable, .. agreed])
        {
            HasPlacementRules = protocol.Promises.PlacementRules,
        };
    }

    /// <summary>The settings that all protocols have in common.</summary>
    /// <param name="algorithm">The protocol's name.</param>
    /// <param name="settings">The section <c>paxi</c>, with defaults.</param>
    public static AgreedSettings Of(string algorithm, Config settings)
    {
        ImmutableArray<KeyValuePair<string, string>> durable =
        [
            Number("quorum.q1"),
            Number("quorum.q2"),
            new("grid.fz",
                PlacementSettings.ZoneFaultsWithoutPlacement(settings).ToString(CultureInfo.InvariantCulture)),
            Number("grid.fn"),
            Switch("grid.rows"),
            Number("sessions.max"),
            Number("sessions.max-outstanding"),
            Number("store.max-versions"),
            Number("groups"),
            Number("group-size"),
        ];
        return new AgreedSettings(durable,
        [
            new("algorithm", algorithm),
            .. durable,
            new("lease.duration", string.Create(
                CultureInfo.InvariantCulture, $"{settings.GetTimeSpan("lease.duration").TotalMilliseconds}ms")),
            Number("lease.max-drift"),
            Switch("ephemeral-leader"),
        ]);

        KeyValuePair<string, string> Number(string key) =>
            new(key, settings.GetLong(key).ToString(CultureInfo.InvariantCulture));

        KeyValuePair<string, string> Switch(string key) => new(key, settings.GetBoolean(key) ? "on" : "off");
    }

    /// <summary>Identifies the owner of the journal in a directory.</summary>
    public JournalIdentity Identity(ReplicaId self, string algorithm) =>
        new(self, algorithm, Show(Durable)) { HasPlacementRules = HasPlacementRules };

    /// <summary>The grid settings that the epoch's placement overrides; empty without a placement.</summary>
    internal static KeyValuePair<string, string>[] ReplacedIn(Epoch epoch) =>
        epoch is { HasPlacement: true, Placement: { } placement }
            ? [
                new("grid.fz", placement.Default.ZoneFaultsText),
                new("grid.fn", (placement.NodeFaults ?? -1).ToString(CultureInfo.InvariantCulture)),
            ]
            : [];

    /// <summary>Returns these settings with the epoch's grid in place of the configured one.</summary>
    internal AgreedSettings WithGridOf(Epoch epoch)
    {
        var replaced = ReplacedIn(epoch);
        return new(Durable, [.. All.Select(own => replaced.FirstOrDefault(other => other.Key == own.Key, own))]);
    }

    public override string ToString() => Show(All);

    /// <summary>
    /// While the voters stay the same, a majority quorum is the same whether or not its size was configured. That is
    /// not true across membership changes, so the journal keeps the configured value.
    /// </summary>
    private static KeyValuePair<string, string> InEpoch(KeyValuePair<string, string> setting, Epoch epoch) =>
        setting switch
        {
            { Key: "quorum.q1" or "quorum.q2", Value: Majority } => new(setting.Key, epoch.IsJoint
                ? $"{MajorityOf(epoch.Before)},{MajorityOf(epoch.Voters)}"
                : $"{MajorityOf(epoch.Voters)}"),
            { Key: "quorum.q1" or "quorum.q2" } when epoch.IsJoint =>
                new(setting.Key, $"{setting.Value},{setting.Value}"),

            // An empty replica cannot know whether its cluster has a placement. An epoch's own text tells them apart.
            { Key: "grid.fz", Value: PlacementRule.Auto } => new(setting.Key, "0"),
            _ => setting,
        };

    private static int MajorityOf(ImmutableArray<ReplicaId> voters) => (voters.Length / 2) + 1;

    private static string Show(ImmutableArray<KeyValuePair<string, string>> settings) =>
        string.Join(' ', settings.Select(static setting => $"{setting.Key}={setting.Value}"));

    private static uint Hash(string text) =>
        BinaryPrimitives.ReadUInt32LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}
