using System.Collections.Immutable;
using System.CommandLine;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;

namespace Paxi.Node.Cli;

/// <summary>The options by which <c>server</c> comes into a deployment, with a file or without one.</summary>
internal sealed class JoinOptions
{
    private const string OwnAddress = "to join without a file, say where this replica listens: --address HOST:PORT";

    private readonly Option<string?> _join = Inputs.Word(
        "--join", "ADDRESS", $"a running node to join through: {Contact.Forms} (default: the nodes of the configuration)");

    private readonly Option<string?> _address = Inputs.Word(
        "--address", "HOST:PORT", "with --join: where the others reach this replica; the rest comes from the deployment");

    private readonly Option<string?> _rest = Inputs.Word(
        "--http-address", "HOST:PORT", "with --address: where it serves REST, by which status and the faults ask it (default: nowhere)");

    private readonly Option<string?> _etcd = Inputs.Word(
        "--etcd-address", "HOST:PORT", "with --address: where it serves clients of etcd (default: nowhere)");

    private readonly Option<string?> _with = Inputs.Word(
        "--with", "IDS", "with --address: the new replicas that get their votes in one step, as a zone: 4.1,4.2,4.3");

    public static IReadOnlyList<string> Notes { get; } =
    [
        "Without a file: paxi server --id 4.1 --join 10.0.0.1:8080 --address 10.0.0.4:4141",
        "Then cluster.hocon is not read, and what --config sets goes in front of the deployment's settings. "
            + "The same command restarts the replica, also while nobody answers at ADDRESS.",
    ];

    public Option[] All => [_join, _address, _rest, _etcd, _with];

    /// <inheritdoc cref="NodeHost.RunServerAsync"/>
    public async Task<int> RunAsync(
        ParseResult parsed, ReplicaId id, string? config, SettingsOverrides overrides, NodeConsole output,
        CancellationToken cancellation)
    {
        var join = parsed.GetValue(_join);
        if (parsed.GetValue(_address) is { } address)
        {
            var contacts = Contact.ParseList(
                _join.Name, join ?? throw new UsageException("--address goes with --join ADDRESS of a running replica"));
            var own = await Files.LoadAsync(() => MachineSettings.Load(config, overrides), cancellation);
            var (self, with) = (Self(id, address, parsed, own.Tls is not null), Ids(parsed.GetValue(_with)));
            return await new Newcomer(self, with, own).RunAsync(contacts, output, cancellation);
        }

        if (Array.Find([_rest, _etcd, _with], option => parsed.GetValue(option) is not null) is { } stray)
        {
            throw new UsageException($"{stray.Name} goes with --address and --join");
        }

        // A server that has lost its file must not fall back to the sample, which lets everybody inject faults.
        if (config is null && !Path.Exists(PaxiSettings.DefaultFile))
        {
            var remedy = join is null ? "write one with paxi init, or name one with --config FILE" : OwnAddress;
            throw new UsageException($"{PaxiSettings.DefaultFile} is not there; {remedy}");
        }

        var settings = await Files.LoadAsync(() => PaxiSettings.Load(config, overrides), cancellation);
        if (join is not null && !settings.Ids.Contains(id))
        {
            throw new UsageException($"--id {id}: no such replica in {settings.Source}; {OwnAddress}");
        }

        // A single address of Akka needs no handout, and so does for replicas of every version.
        if (join is not null && (join.Contains(',') || !join.Contains(".tcp://", StringComparison.OrdinalIgnoreCase)))
        {
            var target = new JoinTarget(Contact.ParseList(_join.Name, join));
            return await NodeHost.RunReplicaAsync(settings, settings.Find(id), target, output, cancellation);
        }

        return await NodeHost.RunServerAsync(settings, id, join, output, cancellation);
    }

    /// <param name="hasTls">Then an address without a scheme is one with TLS.</param>
    private ReplicaAddress Self(ReplicaId id, string address, ParseResult parsed, bool hasTls) => new(
        id,
        PaxiSettings.ParseAddress(_address.Name, Contact.Parse(_address.Name, address, Contact.RemoteScheme)
            .Or(hasTls ? Contact.SecureRemoteScheme : Contact.RemoteScheme).Remote.ToString()),
        Served(parsed, _rest, hasTls))
    {
        Etcd = Served(parsed, _etcd, hasTls),
    };

    private static Uri? Served(ParseResult parsed, Option<string?> option, bool hasTls) => parsed.GetValue(option) is { } text
        ? Contact.Parse(option.Name, text, Contact.HttpScheme).Or(hasTls ? Contact.HttpsScheme : Contact.HttpScheme).Rest
        : null;

    private static ImmutableArray<ReplicaId> Ids(string? text) =>
    [
        .. (text?.Split(',', StringSplitOptions.TrimEntries) ?? []).Select(static word => ReplicaId.TryParse(word, out var id)
            ? id
            : throw new UsageException($"--with must be replicas with commas, as in 4.1,4.2,4.3; got {Inputs.Quote(word)}")),
    ];
}
