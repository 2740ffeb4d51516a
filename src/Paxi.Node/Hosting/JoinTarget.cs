using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Actors.Stamps;
using Paxi.Node.Configuration;
using Paxi.Node.Discovery;
using Paxi.Node.HttpCommon;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Hosting;

/// <summary>
/// The value of <c>--join</c> for a node that has a configuration file. An empty replica needs an answer from there.
/// Once the journal holds an epoch it is only a hint, because the others may be waiting for this replica's vote.
/// </summary>
internal sealed class JoinTarget
{
    private readonly Address? _address;
    private readonly ImmutableArray<Contact> _contacts;

    /// <summary>The actor system of a replica of any version.</summary>
    public JoinTarget(Address address) => _address = address;

    /// <summary>Replicas that are asked for the address of their actor system.</summary>
    public JoinTarget(ImmutableArray<Contact> contacts) => _contacts = contacts;

    public ImmutableArray<Contact> Contacts => _address is null ? _contacts : [ContactOf(_address)];

    /// <summary>The line for a node whose <c>--join</c> leads to another cluster than that of its journal.</summary>
    public static string OtherCluster(string source, string option = "--join") =>
        $"{source} is not the cluster that this journal belongs to, so {option} is ignored. To join that cluster, "
        + "stop this replica and move its data directory aside.";

    /// <exception cref="ConfigurationException">The address is wrong, or an empty replica gets no answer.</exception>
    /// <exception cref="JournalException">The journal cannot be opened.</exception>
    public async Task<JoinPlan> ArriveAsync(
        Deployment deployment, ReplicaAddress self, NodeConsole output, CancellationToken cancellation)
    {
        var settings = deployment.Settings;
        if (_address is not null)
        {
            CheckProtocol(_address, self);
        }

        var own = MachineSettings.Of(settings);
        var (stored, original) = NodeStores.Read(
            deployment, self, joins: true, store => (Epoch.StoredIn(store), FindOriginal(store, self)));
        if (stored is null)
        {
            var info = _address is null ? (await JoiningNode.AskAsync(_contacts, own, cancellation)).ClusterInfo : null;
            var seed = _address ?? AddressOf(info!);
            CheckProtocol(seed, self);
            var (discovered, cluster) = await Joining.AskEpochAsync(settings, self, seed, cancellation);
            await JoinAccessCheck.RunAsync(settings, "--join", [ContactOf(seed)], cancellation);
            if (discovered.Members.Contains(self.Id))
            {
                await RequireFreeIdAsync(self, own, info, cancellation);
            }

            return new JoinPlan(discovered, [seed], Newcomers(settings, self, discovered)) { Cluster = cluster };
        }

        await new TakenIdCheck(self, own, "--id", JoiningNode.RestartTimeout)
            .RunAsync(original, stored.Identity?.Id ?? 0, refusesUnknown: false, cancellation);

        // A joint epoch may be rolled back, so a new voter plans from the old voters and asks for its vote again.
        var epoch = stored.IsJoint ? new Epoch(stored.Number - 1, stored.Before) : stored;
        var hint = _address ?? await TryAskAsync(settings, stored, output, cancellation);
        ImmutableArray<Address> seeds = hint?.Protocol == self.Remote.Protocol ? [hint] : [];
        return new JoinPlan(epoch, seeds, Newcomers(settings, self, epoch)) { IsHint = true };
    }

    /// <summary>The address from which the journal was moved or copied; null if it has not changed.</summary>
    private static ReplicaAddress? FindOriginal(IJournalStore store, ReplicaAddress self)
    {
        // Nothing is committed, so this start leaves no trace in the journal.
        using var journal = new TrackedJournal(store);
        journal.Start(nonce: 0, self.Remote.HostPort(), mayHaveMoved: true);
        return journal.MovedFrom is { } before && Address.TryParse($"{self.Remote.Protocol}://{before}", out var remote)
            && remote.Port is not null
                ? self with { Remote = remote }
                : null;
    }

    private static void CheckProtocol(Address join, ReplicaAddress self)
    {
        if (join.Protocol != self.Remote.Protocol)
        {
            throw new ConfigurationException(
                $"--join {join}: it must begin with {self.Remote.Protocol}://, as this replica's address does");
        }
    }

    private static Contact ContactOf(Address node) =>
        new($"{node.Protocol}://{node.System}@", node.Host, node.Port!.Value);

    private static Address AddressOf(ClusterInfo info) => info.Find(info.From)!.Remote;

    /// <summary>The new replicas of a zone get their votes together.</summary>
    private static ImmutableArray<ReplicaId> Newcomers(PaxiSettings settings, ReplicaAddress self, Epoch epoch) =>
        [.. VoteRequest.NewcomersOf(settings, self.Id, epoch)];

    /// <param name="cluster">Null if it has not been fetched yet.</param>
    private async Task RequireFreeIdAsync(
        ReplicaAddress self, MachineSettings own, ClusterInfo? cluster, CancellationToken cancellation)
    {
        var timeout = JoiningNode.RestartTimeout;
        try
        {
            var client = new DiscoveryClient("--join", Contacts, timeout, own);
            cluster ??= (await client.AskAsync(cancellation)).ClusterInfo;
        }
        catch (Exception fault) when (fault is NoAnswerException or ConfigurationException)
        {
            // Not every release reports the addresses. A running voter keeps its vote anyway (VoterReplacement.cs).
            return;
        }

        await new TakenIdCheck(self, own, "--id", timeout).RunAsync(cluster, refusesUnknown: false, cancellation);
    }

    /// <summary>Null if no replica of the journal's cluster answers soon.</summary>
    private async Task<Address?> TryAskAsync(
        PaxiSettings settings, Epoch stored, NodeConsole output, CancellationToken cancellation)
    {
        try
        {
            var inquiry = new DiscoveryClient(
                "--join", _contacts, JoiningNode.RestartTimeout, MachineSettings.Of(settings));
            var (answer, source) = await inquiry.AskAsync(cancellation);
            if (answer.Deployment == 0 || stored.Identity is null || answer.Deployment == stored.Identity.Id)
            {
                return AddressOf(answer);
            }

            output.Line(OtherCluster(source));
        }
        catch (Exception fault) when (fault is NoAnswerException or ConfigurationException)
        {
            output.Line($"{fault.Message}; starting from the journal, which has {stored}");
        }

        return null;
    }
}
