using System.Collections.Immutable;
using System.CommandLine;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Node.Common;
using Paxi.Node.Hosting;

namespace Paxi.Node.Cli;

/// <summary>The options with which <c>server</c> joins a cluster, with or without a configuration file.</summary>
internal sealed class JoinOptions
{
    public const string IdHelp = "the ID of the replica to run, as zone.node, such as 1.1";

    private const string OwnAddress = "to join without a file, give this replica's address with --address HOST:PORT";

    private readonly Option<string?> _join = Inputs.Word(
        "--join",
        "ADDRESS",
        $"join through this running node: {Contact.Forms} (default: the nodes in the configuration)");

    private readonly Option<string?> _address = Inputs.Word(
        "--address",
        "HOST:PORT",
        "with --join: the address at which other replicas reach this one; the remaining configuration comes from the "
        + "cluster");

    private readonly Option<string?> _rest = Inputs.Word(
        "--http-address",
        "HOST:PORT",
        "with --address: the address of the REST API, which health checks and fault injection need (default: none)");

    private readonly Option<string?> _etcd = Inputs.Word(
        "--etcd-address", "HOST:PORT", "with --address: the address of the etcd API (default: none)");

    private readonly Option<string?> _with = Inputs.Word(
        "--with", "IDS",
        "with --address: the new replicas that become voters together, such as a whole zone: 4.1,4.2,4.3 "
        + "(in a file: paxi.join-with)");

    private readonly Option<bool> _originalIsGone = new($"--{StartSettings.OriginalIsGoneKey}")
    {
        Description = "at a new address, serve without waiting for every voter; "
            + "the replica must never run at its old address again",
    };

    public static IReadOnlyList<string> Notes { get; } =
    [
        "--id 1.hostname derives the node number from the end of the host name: paxi-0 is 1.1, and paxi-1 is 1.2.",
        "A file needs only paxi.id, the hostname and port in akka.remote.dot-netty.tcp, and akka.cluster.seed-nodes. "
        + "Starting a replica creates no cluster. paxi bootstrap creates one of the seed nodes, and others join it.",
        "To join without a file: paxi server --id 4.1 --join 10.0.0.1:8080 --address 10.0.0.4:4141",
        "The replica then ignores cluster.hocon, and gets the settings that must be equal from the cluster. "
        + "Pass any others in a --config file. "
        + "The same command restarts the replica, even if the --join address no longer answers.",
    ];

    public Option[] All => [_join, _address, _rest, _etcd, _with, _originalIsGone];

    /// <inheritdoc cref="NodeHost.RunServerAsync"/>
    public async Task<int> RunAsync(
        ParseResult parsed, string? config, SettingsOverrides overrides, NodeConsole output,
        CancellationToken cancellation)
    {
        var join = parsed.GetValue(_join);
        overrides = overrides with { IsOriginalGone = parsed.GetValue(_originalIsGone) };
        if (parsed.GetValue(_address) is { } address)
        {
            var contacts = Contact.ParseList(
                _join.Name,
                join ?? throw new UsageException("--address needs --join with the address of a running replica"));
            var own = await Files.LoadAsync(() => MachineSettings.Load(config, overrides), cancellation);
            var ownId = overrides.Id ?? IdSettings.ReadId(own.Section) ?? throw MissingId();
            var (self, with) = (Self(ownId, address, parsed, own.Tls is not null), Ids(parsed.GetValue(_with)));
            return await NodeHost.RunJoiningAsync(self, with, own, contacts, output, cancellation);
        }

        if (Array.Find([_rest, _etcd, _with], option => parsed.GetValue(option) is not null) is { } stray)
        {
            var setting = stray == _with ? IdSettings.JoinWithKey : stray.Name.TrimStart('-');
            throw new UsageException($"{stray.Name} needs --address and --join; in a file, set paxi.{setting}");
        }

        // A server that has lost its file must not fall back to the sample, which lets everybody inject faults.
        if (config is null && !Path.Exists(PaxiSettings.DefaultFile))
        {
            var remedy = join is null ? "write one with paxi init, or name one with --config FILE" : OwnAddress;
            throw overrides.Id is null
                ? MissingId()
                : new UsageException($"{PaxiSettings.DefaultFile} was not found; {remedy}");
        }

        var settings = await Files.LoadAsync(() => PaxiSettings.Load(config, overrides), cancellation);
        var id = overrides.Id ?? IdSettings.ReadId(settings.Section) ?? throw MissingId();
        if (join is not null && !settings.Ids.Contains(id))
        {
            throw new UsageException($"--id {id}: no such replica in {settings.Source}; {OwnAddress}");
        }

        // A single Akka address needs no bootstrap configuration, so it may be that of an embedded replica.
        if (join is not null && (join.Contains(',') || !join.Contains(".tcp://", StringComparison.OrdinalIgnoreCase)))
        {
            var target = new JoinTarget(Contact.ParseList(_join.Name, join));
            return await NodeHost.RunReplicaAsync(settings, settings.Find(id), target, output, cancellation);
        }

        return await NodeHost.RunServerAsync(settings, id, join, output, cancellation);
    }

    private static UsageException MissingId() => new($"--id is missing: {IdHelp}");

    /// <param name="hasTls">If true, an address without a scheme uses TLS.</param>
    private ReplicaAddress Self(ReplicaId id, string address, ParseResult parsed, bool hasTls) => new(
        id,
        PaxiSettings.ParseAddress(_address.Name, Contact.Parse(_address.Name, address, Contact.RemoteScheme)
            .Or(hasTls ? Contact.SecureRemoteScheme : Contact.RemoteScheme).Remote.ToString()),
        Served(parsed, _rest, hasTls))
    {
        Etcd = Served(parsed, _etcd, hasTls),
    };

    private static Uri? Served(ParseResult parsed, Option<string?> option, bool hasTls) =>
        parsed.GetValue(option) is { } text
            ? Contact.Parse(option.Name, text, Contact.HttpScheme)
                .Or(hasTls ? Contact.HttpsScheme : Contact.HttpScheme).Rest
            : null;

    private static ImmutableArray<ReplicaId> Ids(string? text) =>
    [
        .. (text?.Split(',', StringSplitOptions.TrimEntries)
            ?? []).Select(static word => ReplicaId.TryParse(word, out var id)
                ? id
                : throw new UsageException(
                    "--with must be a comma-separated list of replica IDs, such as 4.1,4.2,4.3; "
                    + $"got {Inputs.Quote(word)}")),
    ];
}
