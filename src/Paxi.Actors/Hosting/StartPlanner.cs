using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>Takes the step that <see cref="StartDecision"/> selects. StartPlan.cs has an overview.</summary>
internal sealed class StartPlanner
{
    private readonly StartRequest _request;
    private readonly IStartNetwork _network;
    private readonly StartLog _log;
    private readonly ReplicaAddress _self;
    private readonly StartFacts _facts;
    private readonly RefusalRecord _record;

    public StartPlanner(StartRequest request, IStartNetwork network, StartLog log)
    {
        (_request, _network, _log, _self) = (request, network, log, request.Self);
        _facts = request.Facts();
        _record = RefusalRecord.Of(request.Settings, _self.Id, request.HasDirectory);
        TakenId = new TakenIdCheck(_self, request.Terms.Id, _record, network.ProbeAsync, log.Warn);
    }

    public TakenIdCheck TakenId { get; }

    /// <summary>The task does not complete while a replica without data waits for other nodes.</summary>
    /// <exception cref="ConfigurationException">The replica can neither join a cluster nor bootstrap one.</exception>
    public async Task<StartPlan> PlanAsync(CancellationToken cancellation)
    {
        var (decision, stored) = (StartDecision.Of(_facts), _request.Data.Stored);
        var plan = new StartPlan(decision, stored?.Voters ?? _request.Settings.Ids)
        {
            Terms = _request.Terms,
            HasJoined = _facts.Saved == SavedSettings.Joined,
            HasPlacement = stored is { HasPlacement: true },
            JoinWith = _facts.ListsCluster ? _request.JoinWith : _request.JoinWith.Add(_self.Id),
        };
        if (decision.AsksForVote || !_facts.ListsCluster)
        {
            await TakenId.RequireNoRecordAsync(cancellation).ConfigureAwait(false);
        }

        if (_facts.Journal != JournalState.Empty)
        {
            _record.ClearCaller(_log.Warn);
        }
        else if (!_facts.ListsCluster && _request.Terms.HasSeedNodes
            && StartAdvice.ForAddress(_self.Id, _self.Remote, _request.Seeds!.All.Select(static seed => seed.Host))
                is { } unstable)
        {
            _log.Warn(unstable);
        }

        return await (decision.Step switch
        {
            StartStep.FromList => Task.FromResult(plan),
            StartStep.Restart => RestartAsync(plan, cancellation),
            StartStep.RestartInheriting or StartStep.Join => JoinAsync(plan, cancellation),
            StartStep.BootstrapUnlessFound => BootstrapUnlessFoundAsync(plan, cancellation),
            StartStep.Refuse => throw Refusal(plan),
            _ => BootstrapAsync(plan, cancellation),
        }).ConfigureAwait(false);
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
        var followsSeeds = plan.Decision.AnnouncesMove && _facts.Journal != JournalState.OnlyVoter;
        if (stored is not null && !followsSeeds)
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
        if (plan.Decision.AnnouncesMove && known is not null)
        {
            await RequireFreeIdAsync(known, refusesUnknown: false, cancellation).ConfigureAwait(false);
        }

        // Only one node may form Akka.Cluster, so the others must not take themselves for the founder.
        known ??= _request.Describe() with { Founder = _facts.IsFirstSeed ? _self.Id : plan.Voters[0] };
        return plan with { Known = ClusterInfoFile.WithoutPeerAt(known, _self) };
    }

    private async Task<StartPlan> BootstrapAsync(StartPlan plan, CancellationToken cancellation)
    {
        var listed = StartSettings.ListedVoters(_request.Settings.Section);
        var found = await (plan.Decision.Step == StartStep.BootstrapAlone
            ? Search().AloneAsync(cancellation)
            : Search().TogetherAsync(listed, _request.Seeds!.Own, cancellation)).ConfigureAwait(false);
        if (found.InitialVoters is { } voters)
        {
            return plan with { Voters = voters, Known = found };
        }

        // The first answer may be that of an old machine, so the node asks again for a replica that is ready.
        await _network.EndSearchAsync().ConfigureAwait(false);
        var result = await WaitForClusterAsync(cancellation).ConfigureAwait(false);
        return await EnterAsync(plan with { Decision = StartDecision.Join }, result, cancellation)
            .ConfigureAwait(false);
    }

    private async Task<StartPlan> BootstrapUnlessFoundAsync(StartPlan plan, CancellationToken cancellation)
    {
        if (_facts.IsJoinRequested)
        {
            _network.Publish(null);
        }

        var result = SeedAnswer.ResultOf(
            await Search().UnlessFoundAsync(listens: !_facts.IsJoinRequested, cancellation).ConfigureAwait(false));
        var joining = plan with { Decision = StartDecision.Join, Source = result.Text };
        var obstacle = result.Cluster is null
            ? result.Text
            : joining.Into(result.Cluster, _self.Id).FindConflict(_request.Protocol, _self.Id);

        // Replicas with the same ID keep separate stores, unless they are told to join.
        if (obstacle is null && !_facts.IsJoinRequested && result.Cluster!.Find(_self.Id)?.Remote is { } holder
            && (await _network.ProbeAsync(holder, claim: null, cancellation).ConfigureAwait(false))
                .IsReplica(_self.Id, result.Cluster.Deployment))
        {
            obstacle = $"its ID is taken by the replica at {holder}";
        }

        if (obstacle is null)
        {
            return await EnterAsync(joining, result, cancellation).ConfigureAwait(false);
        }

        if (!_facts.IsJoinRequested)
        {
            // Even a seed node without a replica may be about to start one.
            _log.Warn($"{_self.Id} lists only itself, and starts as a cluster of its own: {obstacle}. If a seed node "
                + "will have a replica that it should join, stop it, move its data directory aside, and leave out "
                + "PaxiOptions.Addresses. To prevent a second store, set paxi.initial-voters.");
        }

        return plan;
    }

    /// <summary>Fetches the description of the cluster. A server waits for it only if it has no saved copy.</summary>
    private async Task<StartPlan> JoinAsync(StartPlan plan, CancellationToken cancellation)
    {
        if (_facts.IsServer && _request.Known is { } saved)
        {
            var updated = await UpdateAsync(saved, cancellation).ConfigureAwait(false);
            return await EnterAsync(plan, updated, cancellation).ConfigureAwait(false);
        }

        // A node that could be told to bootstrap listens for members, so that it does not recommend that wrongly.
        // Any other one must not appear, because the first seed node would wait for it.
        _network.Publish(MayRecommendBootstrap() ? _request.Describe() with { InitialVoters = [] } : null);
        var found = await WaitForClusterAsync(cancellation).ConfigureAwait(false);
        return await EnterAsync(plan, found, cancellation).ConfigureAwait(false);
    }

    private async Task<StartPlan> EnterAsync(StartPlan plan, SearchResult found, CancellationToken cancellation)
    {
        await _network.EndSearchAsync().ConfigureAwait(false);
        _record.ClearCaller(_log.Warn);

        // A node with data may find its own port or that of a restarting peer at its previous address.
        var isFirstStart = _facts.Journal == JournalState.Empty && _request.HasMoved;
        await RequireFreeIdAsync(found.Cluster!, refusesUnknown: isFirstStart, cancellation).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        var isFounder = plan.Decision.Step == StartStep.RestartInheriting
            && _facts is { Saved: SavedSettings.Own, NeedsSeveralVoters: true };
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

            // Nodes that start together normally wait for a few seconds.
            (isFirst ? _log.Inform : _log.Warn)(
                $"{_self.Id} waits for a cluster to join: {result.Text}; still waiting. {WhyWaiting()}");
        }
    }

    private async Task<SearchResult> UpdateAsync(ClusterInfo saved, CancellationToken cancellation)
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

    private BootstrapSearch Search() => new(_request.Describe(), _network, _record, _request.Terms, _log)
    {
        Rounds = _network.ListeningRounds,
        IsRequested = _facts.Bootstrap == BootstrapPermission.Requested,
    };

    /// <summary>An error about the quorums is more exact than that about the seed nodes.</summary>
    private ConfigurationException Refusal(StartPlan plan)
    {
        var (protocol, settings) = (_request.Protocol, _request.Settings);
        plan = plan with { Known = _request.Describe() with { InitialVoters = plan.Voters } };
        _ = plan.CreateQuorums(protocol, settings, _self.Id, () => ReplicaHost.CreateStore(settings));
        plan.CheckBootstrap(protocol, settings);
        return new ConfigurationException($"{StartAdvice.TooFewSeeds} ({settings.Source})");
    }

    private bool MayRecommendBootstrap() =>
        _facts is { IsServer: true, Journal: JournalState.Empty, IsJoinRequested: false }
        && (_facts.NeedsSeveralVoters || _facts.IsFirstSeed);

    private string WhyWaiting()
    {
        const string IfNew = "this node only joins. If the cluster is new, start";
        if (_facts.Journal != JournalState.Empty)
        {
            return "This node has data but no usable deployment.json, so it needs the settings of a running voter";
        }

        if ((_network.FindCaller([]) ?? _record.Caller) is { } caller)
        {
            // A later start may have --bootstrap on, and find the members down.
            if (MayRecommendBootstrap())
            {
                _record.SetCaller(caller, _log.Warn);
            }

            return StartAdvice.ForCaller(_self.Id, caller, _request.Terms);
        }

        return _facts switch
        {
            { Bootstrap: BootstrapPermission.Forbidden } when MayRecommendBootstrap() =>
                $"With bootstrap = off, {IfNew} the seed nodes once with --bootstrap on",
            { ListsItself: true } when MayRecommendBootstrap() =>
                $"With paxi.address and another seed node, {IfNew} it once with --bootstrap on",
            { IsJoinRequested: true } => "With Joins, this replica only joins",
            { Bootstrap: BootstrapPermission.Forbidden } => "With bootstrap = off, this node only joins",
            _ => $"Only the first seed node bootstraps a cluster, unless all have {StartSettings.Together}, and this "
                + $"node is {_self.Remote}" + (_facts.IsServer ? "" : ". If the first one is to host no replica, list "
                + $"the IDs of the first replicas in paxi.{StartSettings.InitialVotersKey}"),
        };
    }

    private void WarnOfOtherCluster(string source) => _log.Warn(
        $"{source} is not the cluster that this journal belongs to, so {_request.Terms.Contacts} is ignored. To "
        + $"discard this store and join that cluster, stop {_self.Id} and move its data directory aside.");
}
