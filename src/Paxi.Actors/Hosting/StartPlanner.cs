using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Finds a starting replica's cluster and voters, in the way that <see cref="StartDecision"/> selects, and returns them
/// as a <see cref="StartPlan"/>. StartPlan.cs has an overview.
/// </summary>
internal sealed class StartPlanner
{
    /// <summary>Nodes that start together wait this many rounds, so only a longer wait is a warning.</summary>
    private const int QuietRounds = 16;

    private readonly StartRequest _request;
    private readonly IStartNetwork _network;
    private readonly StartLog _log;
    private readonly ReplicaAddress _self;
    private readonly StartFacts _facts;

    public StartPlanner(StartRequest request, IStartNetwork network, StartLog log)
    {
        (_request, _network, _log, _self) = (request, network, log, request.Self);
        _facts = request.Facts();
        var record = RefusalRecord.Of(request.Settings, _self.Id, request.HasDirectory);
        TakenId = new TakenIdCheck(_self, request.Terms.Id, record, network.ProbeAsync, log.Warn);
    }

    public TakenIdCheck TakenId { get; }

    /// <summary>The task does not complete while a replica without data waits for other nodes.</summary>
    /// <exception cref="ConfigurationException">The replica cannot join the cluster that it has found.</exception>
    public async Task<StartPlan> PlanAsync(CancellationToken cancellation)
    {
        var (decision, stored) = (StartDecision.Of(_facts), _request.Data.Stored);
        var plan = new StartPlan(decision, stored?.Voters ?? _request.Settings.Ids)
        {
            Terms = _request.Terms,
            HasSeedNodes = _request.Seeds is not null,
            HasJoined = _facts.Saved == SavedSettings.Joined,
            HasPlacement = stored is { HasPlacement: true },
            JoinWith = _facts.ListsCluster ? _request.JoinWith : _request.JoinWith.Add(_self.Id),
        };
        if (decision.AsksForVote || !_facts.ListsCluster)
        {
            await TakenId.RequireNoRecordAsync(cancellation).ConfigureAwait(false);
        }

        if (_facts is { Journal: JournalState.Empty, ListsCluster: false } && _request.Terms.HasSeedNodes
            && StartAdvice.ForAddress(_self.Id, _self.Remote, _request.Seeds!.All.Select(static seed => seed.Host))
                is { } unstable)
        {
            _log.Warn(unstable);
        }

        try
        {
            return await (decision.Step switch
            {
                StartStep.FromList => Task.FromResult(plan),
                StartStep.Restart => RestartAsync(plan, cancellation),
                StartStep.JoinOrFindFounders => JoinOrFindFoundersAsync(plan, cancellation),
                _ => JoinAsync(plan, cancellation),
            }).ConfigureAwait(false);
        }
        finally
        {
            await _network.EndSearchAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Null unless a contact is in the journal's cluster. Another cluster causes a warning.</summary>
    public async Task<ClusterInfo?> FindOwnClusterAsync(Epoch stored, CancellationToken cancellation)
    {
        var (found, text) = await _network.FindClusterAsync(static _ => true, cancellation).ConfigureAwait(false);
        if (found is null)
        {
            _log.Inform($"{text}; starting from the journal, which has {stored}");
        }
        else if (found.Deployment != 0 && stored.Identity is { } identity && found.Deployment != identity.Id)
        {
            WarnOfOtherCluster(text);
            return null;
        }

        return found;
    }

    /// <summary>A restart never waits for a cluster, because the others may need this replica's vote.</summary>
    private async Task<StartPlan> RestartAsync(StartPlan plan, CancellationToken cancellation)
    {
        var known = _request.Known?.WithProtocol(_self.Remote.Protocol);
        var stored = _facts.HasOtherSeeds ? _request.Data.Stored : null;
        if (stored is not null && _facts.Journal == JournalState.OnlyVoter)
        {
            // This start does not depend on the seed nodes, so they are asked only for the warning.
            _ = FindOwnClusterAsync(stored, cancellation)
                .ContinueWith(static asked => asked.Exception, TaskScheduler.Default);
        }
        else if (stored is not null && _request.HasMoved)
        {
            var found = await FindOwnClusterAsync(stored, cancellation).ConfigureAwait(false);
            known = found?.Epoch is null ? known : found;
        }

        // The directory may have been moved or copied, and a copy must not take over from a running original.
        if (known is not null)
        {
            await RequireFreeIdAsync(known, refusesUnknown: false, cancellation).ConfigureAwait(false);
        }

        // Only one node may form Akka.Cluster, so the others must not take themselves for the founder.
        known ??= _request.Describe() with { Founder = _facts.IsFirstSeed ? _self.Id : plan.Voters[0] };
        return plan with { Known = ClusterInfoFile.WithoutPeerAt(known, _self) };
    }

    private async Task<StartPlan> JoinOrFindFoundersAsync(StartPlan plan, CancellationToken cancellation)
    {
        var own = _request.Describe() with { InitialVoters = [] };
        var ownEntries = _request.Seeds!.Own.Select(entry => SeedAnswer.Of(entry, own)).ToArray();
        var listed = StartSettings.ListedVoters(_request.Settings.Section);
        string? reported = null;
        for (var round = 0; ; round++)
        {
            var answers = await _network.AskAsync(cancellation).ConfigureAwait(false);
            if (SeedAnswer.Newest(answers) is not null)
            {
                // The first answer may be that of an old machine, so the node asks again for a replica that is ready.
                var found = await WaitForClusterAsync(cancellation).ConfigureAwait(false);
                return await PlanForClusterAsync(plan with { Decision = StartDecision.Join }, found, cancellation)
                    .ConfigureAwait(false);
            }

            var (founders, obstacle) = Founders.Find(_self, listed, [.. ownEntries, .. answers]);
            if (obstacle is null)
            {
                var ids = ImmutableArray.CreateRange(founders, static founder => founder.Id);
                var known = own with { Founder = ids[0], Replicas = founders, InitialVoters = ids };
                return plan with { Voters = ids, Known = known };
            }

            var line = ExplainWait(obstacle);
            await _network.PublishAsync(own with { Waiting = line }).ConfigureAwait(false);
            if (line != reported || round == QuietRounds)
            {
                (round < QuietRounds ? _log.Inform : _log.Warn)(reported = line);
            }

            await Task.Delay(IStartNetwork.Round, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The line has no control characters, which would make the node's description invalid.</summary>
    private string ExplainWait(string obstacle)
    {
        var advice = _request.Settings.Journal == JournalKind.Memory
            ? $"{_self.Id} waits for a cluster"
            : ClusterBootstrap.Advice(_self.Id, _request.Terms.HowToBootstrap!);
        return string.Concat($"{advice}. At present, {obstacle}".Select(static c => char.IsControl(c) ? ' ' : c));
    }

    /// <summary>Fetches the description of the cluster. A server waits for it only if it has no saved copy.</summary>
    private async Task<StartPlan> JoinAsync(StartPlan plan, CancellationToken cancellation)
    {
        if (_facts.IsServer && _request.Known is { } saved)
        {
            var updated = await RefreshSavedClusterAsync(saved, cancellation).ConfigureAwait(false);
            return await PlanForClusterAsync(plan, updated, cancellation).ConfigureAwait(false);
        }

        var found = await WaitForClusterAsync(cancellation).ConfigureAwait(false);
        return await PlanForClusterAsync(plan, found, cancellation).ConfigureAwait(false);
    }

    private async Task<StartPlan> PlanForClusterAsync(
        StartPlan plan, SearchResult found, CancellationToken cancellation)
    {
        await _network.EndSearchAsync().ConfigureAwait(false);

        // A node with data may find its own port or that of a restarting peer at its previous address.
        var isFirstStart = _facts.Journal == JournalState.Empty && _request.HasMoved;
        await RequireFreeIdAsync(found.Cluster!, refusesUnknown: isFirstStart, cancellation).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        var isFounder = plan.Decision.Step == StartStep.RestartInheriting && _facts.Saved == SavedSettings.Own;
        plan = plan.Into(found.Cluster!, _self.Id) with { Source = found.Text, HasJoined = !isFounder };

        // A server checks this once it has inherited its protocol.
        return !_facts.IsServer && plan.FindConflict(_request.Protocol, _self.Id) is { } conflict
            ? throw new ConfigurationException(conflict)
            : plan;
    }

    private async Task<SearchResult> WaitForClusterAsync(CancellationToken cancellation)
    {
        for (var isFirst = true; ; isFirst = false)
        {
            var result = await _network.WaitForClusterAsync(isFirst, cancellation).ConfigureAwait(false);
            if (result.Cluster is not null)
            {
                return result;
            }

            var why = _facts.Journal == JournalState.Empty
                ? "Start a voter of that cluster"
                : "This node has data but no usable deployment.json, so it needs the settings of a running voter";

            // The answers are not repeated to other nodes, because they may include this line.
            var waiting = _request.Describe() with { Waiting = $"{_self.Id} waits for a cluster to join. {why}" };
            await _network.PublishAsync(waiting).ConfigureAwait(false);

            // Nodes that start together normally wait for a few seconds.
            (isFirst ? _log.Inform : _log.Warn)(
                $"{_self.Id} waits for a cluster to join: {result.Text}; still waiting. {why}");
        }
    }

    private async Task<SearchResult> RefreshSavedClusterAsync(ClusterInfo saved, CancellationToken cancellation)
    {
        // A restart may enable TLS with no peer running. It never disables TLS unasked, since --config may be missing.
        saved = _self.Remote.Protocol == ReplicaAddresses.Secure ? saved.WithProtocol(ReplicaAddresses.Secure) : saved;
        var path = new ClusterInfoFile(_request.Settings, _self, _log.Warn).Path;

        // A removed seed node may keep running.
        bool IsFromVoter(ClusterInfo info) => info.Epoch is not null && SavedCluster.IsFromCurrentVoter(saved, info);
        var (answer, text) = await _network.FindClusterAsync(IsFromVoter, cancellation).ConfigureAwait(false);
        if (answer?.Epoch is null)
        {
            _log.Inform(answer is null ? text : $"{text} has not started yet");
            return new(saved, path);
        }

        if (SavedCluster.Merge(saved, answer) is not { } merged)
        {
            WarnOfOtherCluster(text);
            return new(saved, path);
        }

        if (IsFromVoter(answer))
        {
            return new(merged, text);
        }

        _log.Warn($"The settings of {text} are ignored, because replica {answer.From} is not known to vote at that "
            + "address. To fetch changed settings, restart this node with --join ADDRESS of a voter.");
        return new(merged, path);
    }

    private Task RequireFreeIdAsync(ClusterInfo cluster, bool refusesUnknown, CancellationToken cancellation) =>
        TakenId.RunAsync(cluster.Find(_self.Id)?.Remote, cluster.Deployment, refusesUnknown, cancellation);

    private void WarnOfOtherCluster(string source) => _log.Warn(
        $"{source} is not the cluster that this journal belongs to, so {_request.Terms.Contacts} is ignored. To "
        + $"discard this store and join that cluster, stop {_self.Id} and move its data directory aside.");
}
