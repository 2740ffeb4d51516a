using System.Collections.Immutable;
using System.Net;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>
/// Determines the <see cref="Deployment"/> with which a server starts. It passes the server's file or options to
/// <see cref="StartPlanner"/>, checks the ports, and adds the settings that the server inherits from its cluster.
/// </summary>
internal sealed class ServerStart(NodeConsole output, CancellationToken cancellation)
{
    /// <param name="join">Null without <c>--join</c>.</param>
    /// <inheritdoc cref="NodeHost.RunServerAsync" path="/exception"/>
    public async Task<Deployment> FromFileAsync(PaxiSettings settings, ReplicaAddress self, JoinTarget? join)
    {
        // With --join, a file that lists replicas inherits no settings.
        var seeds = join is null ? await ReadSeedsAsync(settings)
            : settings.IsNodeFile ? SeedList.OfJoin(join.Contacts)
            : null;
        if (seeds is null)
        {
            return await FromListAsync(settings, self, join);
        }

        // Seed nodes that stay in the settings are reported as ignored.
        settings = seeds.IsFollowed ? settings with { Akka = AkkaLog.NoSeeds.WithFallback(settings.Akka) } : settings;
        var terms = join is null ? StartTerms.OfFile : StartTerms.OfFile with { Contacts = "--join" };
        var request = await BuildRequestAsync(settings, seeds, terms);
        return await FromSeedsAsync(request, seeds, MachineSettings.OfFile(settings));
    }

    /// <summary>For <c>--address</c>, with which the server needs no file.</summary>
    /// <param name="with">Other replicas that become voters in the same membership change.</param>
    /// <inheritdoc cref="NodeHost.RunServerAsync" path="/exception"/>
    public async Task<Deployment> FromOptionsAsync(
        ReplicaAddress self, ImmutableArray<ReplicaId> with, MachineSettings own, ImmutableArray<Contact> contacts)
    {
        var seeds = SeedList.OfJoin(contacts);
        var ownSettings = SharedSettings.Create("--address, --http-address", [self], [], own);
        var request = await BuildRequestAsync(ownSettings, seeds, StartTerms.OfOptions);
        var data = request.Data with { Saved = request.Data.Saved is { } one ? one with { HasJoined = true } : null };
        request = request with { JoinWith = with.IsEmpty ? request.JoinWith : with, Data = data };
        return await FromSeedsAsync(request, seeds, own);
    }

    /// <inheritdoc cref="SeedList.ReadAsync"/>
    public Task<SeedList?> ReadSeedsAsync(PaxiSettings settings) => SeedList.ReadAsync(settings, ResolveAsync);

    private async Task<Deployment> FromListAsync(PaxiSettings settings, ReplicaAddress self, JoinTarget? join)
    {
        var deployment = StartingDeployment.Of(settings, [self], joins: join is not null);
        await PortCheck.CheckAsync(settings, self, output.Warning, cancellation);
        var request = new StartRequest(settings, deployment.Protocol, self, StartTerms.OfOptions)
        {
            IsJoinRequested = join is not null,
        };
        await using var network = new ClusterSearch(
            request, join?.Contacts ?? [], MachineSettings.Of(settings), ClusterSearch.ShortWait);
        var planner = new StartPlanner(request, network, output.ForStart());
        var plan = await planner.PlanAsync(cancellation);
        return deployment.With(
            join is null ? plan : await join.CompleteAsync(plan, deployment, self, planner, network, cancellation));
    }

    private async Task<StartRequest> BuildRequestAsync(PaxiSettings settings, SeedList seeds, StartTerms terms)
    {
        var self = settings.Replicas[0];
        await PortCheck.CheckAsync(settings, self, output.Warning, cancellation);
        var data = NodeData.Read(settings, output.Warning);
        var namesPeer = seeds.IsFromJoin
            || await seeds.NamesAnyAsync(ClusterInfoFile.PeersAfterMove(data.Saved, self), ResolveAsync);
        return seeds.RequestOf(settings, data, terms) with
        {
            Known = ClusterInfoFile.ForRestart(data.Saved, self, namesPeer),
        };
    }

    private async Task<Deployment> FromSeedsAsync(StartRequest request, SeedList seeds, MachineSettings own)
    {
        var (settings, step) = (request.Settings, StartDecision.Of(request.Facts()).Step);
        var contacts = seeds.Others;
        if (!settings.InheritsSettings && step != StartStep.Restart && !contacts.IsEmpty)
        {
            RequireOwnTls(settings, request.Terms);
        }

        if (step is StartStep.Join or StartStep.RestartInheriting)
        {
            contacts = contacts.IsEmpty ? ContactsIn(request.Known!) : contacts;
            output.Line($"asking {string.Join(", ", contacts)} for the configuration");
        }
        else if (request.Data.Journal == JournalState.OnlyVoter && seeds is { IsFollowed: true, IsFirst: false })
        {
            output.Warning($"{NodeFile.SeedsKey} is ignored, because {request.Self.Id} already has the data of a "
                + $"cluster ({request.Data.Stored}). If {contacts[0]} is in another cluster that it should join, stop "
                + $"it and move {ReplicaHost.DirectoryOf(settings, request.Self.Id)} aside.");
        }

        await using var network = new ClusterSearch(
            request, contacts, own, step == StartStep.Restart ? ClusterSearch.ShortWait : ClusterSearch.LongWait);
        var plan = await new StartPlanner(request, network, output.ForStart()).PlanAsync(cancellation);
        plan = plan with { Search = SeedLocator.For(seeds.Others, settings.Tls) };
        if (plan.Reported is not null)
        {
            return await new InheritingStart(request, own, output).RunAsync(plan, contacts, cancellation);
        }

        var deployment = Deployment.Of(settings, plan);
        if (request.Data.Journal == JournalState.Empty)
        {
            plan.CheckBootstrap(deployment.Protocol, settings);
        }

        return deployment;
    }

    private Task<IPAddress[]> ResolveAsync(string host) => NameResolver.Shared.ResolveAsync(host, cancellation);

    private static ImmutableArray<Contact> ContactsIn(ClusterInfo saved) =>
    [
        .. saved.Replicas.OrderBy(replica => replica.Id == saved.From)
            .Select(static replica => new Contact("", replica.Remote.Host, replica.Remote.Port!.Value)),
    ];

    private static void RequireOwnTls(PaxiSettings settings, StartTerms terms)
    {
        if (settings.Tls is null && ReplicaAddresses.HasAkkasTls(settings.Akka))
        {
            throw new ConfigurationException($"{terms.Contacts} does not work with the certificates of "
                + $"{TransportCheck.Section}.ssl; set paxi.tls.certificate, key and authority instead, "
                + $"or list all replicas in paxi.address ({settings.Source})");
        }
    }
}
