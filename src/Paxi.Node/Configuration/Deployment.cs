using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Node.Common;

namespace Paxi.Node.Configuration;

/// <summary>A cluster's settings, validated before startup and resolved to a protocol and its quorums.</summary>
internal sealed class Deployment
{
    private Deployment(PaxiSettings settings, IProtocol protocol, QuorumSystem quorums, StartPlan start)
    {
        Settings = settings;
        Protocol = protocol;
        Quorums = quorums;
        Start = start;
    }

    public PaxiSettings Settings { get; }

    public IProtocol Protocol { get; }

    public QuorumSystem Quorums { get; }

    public StartPlan Start { get; }

    /// <summary>The regions of <c>paxi up --regions</c>; null when no round trips are emulated.</summary>
    public Regions? Regions { get; private init; }

    /// <exception cref="ConfigurationException">
    /// The algorithm is unknown, quorums do not intersect, an option is out of range, or the frame size is too small.
    /// </exception>
    public static Deployment Of(PaxiSettings settings) => Of(settings, settings.Ids);

    /// <summary>Builds the quorums from the given voters instead of the configured replicas.</summary>
    /// <inheritdoc cref="Of(PaxiSettings)"/>
    public static Deployment Of(PaxiSettings settings, ImmutableArray<ReplicaId> voters) =>
        Of(settings, StartPlan.FromList(voters));

    /// <inheritdoc cref="Of(PaxiSettings)"/>
    public static Deployment Of(PaxiSettings settings, StartPlan start)
    {
        SystemConfiguration.Check(settings);
        var protocol = ProtocolOf(settings);
        var quorums = start.CreateQuorums(protocol, settings, start.Voters[0], () => ReplicaHost.CreateStore(settings));
        var deployment = new Deployment(settings, protocol, quorums, start);
        Checked(settings.Source, () =>
        {
            RequireProtocols(settings.Section.GetValue("protocol").GetObject()?.Items.Keys ?? Enumerable.Empty<string>());
            return deployment.Client(settings.Ids);
        });
        return deployment;
    }

    /// <exception cref="ConfigurationException">The algorithm is unknown.</exception>
    public static IProtocol ProtocolOf(PaxiSettings settings) => Checked(
        settings.Overrides.Algorithm is null ? settings.Source : "--algorithm",
        () => KnownProtocols.Find(settings.Algorithm));

    /// <summary>
    /// Checks the settings of a client. If this program lacks the protocol, only the client's own settings are checked.
    /// </summary>
    /// <inheritdoc cref="Of(PaxiSettings)"/>
    public static void CheckForClient(PaxiSettings settings)
    {
        if (KnownProtocols.Named(settings.Algorithm) is not null)
        {
            Of(settings);
            return;
        }

        SystemConfiguration.Check(settings);
        Checked(settings.Source, () => ClientSettings.Create(settings.Section, settings.Ids));
    }

    /// <summary>The same deployment with the round trips of these regions between its zones.</summary>
    /// <exception cref="ConfigurationException">The zones do not match the regions.</exception>
    public Deployment In(Regions? regions)
    {
        regions?.Check(Settings);
        return new Deployment(Settings, Protocol, Quorums, Start) { Regions = regions };
    }

    /// <param name="start">Another plan for the same voters.</param>
    public Deployment With(StartPlan start) => new(Settings, Protocol, Quorums, start) { Regions = Regions };

    public IStateMachine StateMachine() => ReplicaHost.CreateStore(Settings);

    /// <param name="replicas">The replicas that the client may use, starting with the preferred one.</param>
    public ClientSettings Client(ImmutableArray<ReplicaId> replicas) =>
        ClientSettings.Create(Settings.Section, replicas) with { MayReorder = true };

    /// <summary>Checks the names in <c>paxi.protocol.NAME</c>. The running protocol checks its own settings.</summary>
    private static void RequireProtocols(IEnumerable<string> sections)
    {
        string[] names = [.. KnownProtocols.All.Select(static protocol => protocol.Name)];
        if (sections.FirstOrDefault(section => !names.Contains(section)) is { } unknown)
        {
            throw new ArgumentException($"paxi.protocol.{unknown}: there is no such protocol; "
                + (NearMiss.Find(unknown, names) is { } near ? $"did you mean {near}?" : $"there are {string.Join(", ", names)}"));
        }
    }

    private static T Checked<T>(string where, Func<T> part)
    {
        try
        {
            return part();
        }
        catch (ArgumentException fault)
        {
            throw new ConfigurationException($"{fault.Message.ReplaceLineEndings(" ")} ({where})", fault);
        }
    }
}
