using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>Repeats <see cref="BootstrapRule"/> until an empty node finds a cluster or may bootstrap one.</summary>
/// <param name="own">This node's description, without an epoch.</param>
internal sealed class BootstrapSearch(
    ClusterInfo own, ISeedNetwork network, RefusalRecord record, StartTerms terms, StartLog log)
{
    /// <summary>Replicas probe a silent voter every second, so they are heard within this many rounds.</summary>
    public const int QuietRounds = 8;

    /// <summary>
    /// A node that refuses connections keeps its last answer for this many rounds. A starting server closes its port
    /// briefly before its actor system opens it, and one that has crashed is usually restarted.
    /// </summary>
    public const int RememberedRounds = 60;

    public static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    /// <summary>An initial voter keeps answering for this many rounds, so that the others see its agreement.</summary>
    private const int AgreedRounds = 3;

    private readonly ReplicaAddress _self = own.Find(own.From)!;
    private readonly Dictionary<Address, (SeedAnswer Answer, int Round)> _remembered = [];
    private readonly Stopwatch _listening = new();
    private (string? Line, bool IsWarning) _reported;
    private ReplicaAddress[] _emptyNodes = [];
    private int _round;

    public int Rounds { get; init; } = QuietRounds;

    public TimeSpan Pause { get; init; } = Round;

    /// <inheritdoc cref="BootstrapPermission.Requested"/>
    public bool IsRequested { get; init; }

    /// <summary>Returns the cluster that it has found, or one without an epoch that it may bootstrap.</summary>
    /// <exception cref="ConfigurationException">A replica that is no seed node takes this one for a member.</exception>
    public async Task<ClusterInfo> AloneAsync(CancellationToken cancellation)
    {
        log.Inform($"{_self.Id} is the first seed node and has no data; looking for an existing cluster");
        for (var quiet = 0; ; await Task.Delay(Pause, cancellation).ConfigureAwait(false))
        {
            var (answers, caller, hasListened) = await AskAsync(cancellation).ConfigureAwait(false);
            if (SeedAnswer.Newest(answers) is { } cluster)
            {
                return cluster;
            }

            var verdict = BootstrapRule.Alone(_self, answers, IsRequested);
            quiet = verdict.Obstacle is null ? quiet + 1 : 0;
            if (hasListened && caller is not null)
            {
                RefuseForCaller(caller, isFinal: verdict.Obstacle is null);
            }
            else if (verdict.Obstacle is not null)
            {
                var skip = hasListened && !IsRequested ? $" If the cluster is new, {terms.HowToBootstrapAlone}." : "";
                Report($"{verdict.Obstacle}. Start that node, with the same first seed node and settings.{skip}");
            }
            else if (hasListened && (IsRequested || quiet > Rounds))
            {
                var absent = answers.Length == 0 ? "" : $" ({string.Join<SeedAnswer>("; ", answers)})";
                log.Warn($"{_self.Id} found none; bootstrapping a new cluster alone{absent}. If it has lost its data "
                    + "while the other members are down, or if they list another first seed node, it now serves a "
                    + $"second, empty store. To prevent that, list three seed nodes and set {StartSettings.Together}.");
                return Describe(verdict.Voters);
            }

            network.Publish(Describe(verdict.Voters));
        }
    }

    /// <param name="listed">The IDs in <c>initial-voters</c>; empty if the seed nodes are the initial voters.</param>
    /// <param name="ownEntries">The seed nodes that are known to be this node, and are not asked.</param>
    /// <inheritdoc cref="AloneAsync"/>
    public async Task<ClusterInfo> TogetherAsync(
        ImmutableArray<ReplicaId> listed, IReadOnlyList<Address> ownEntries, CancellationToken cancellation)
    {
        log.Inform($"{_self.Id} has no data; looking for an existing cluster, or for the initial voters of a new one");
        var undecided = own with { InitialVoters = [] };
        var published = undecided;
        for (var agreed = 0; ; await Task.Delay(Pause, cancellation).ConfigureAwait(false))
        {
            var (answers, caller, hasListened) = await AskAsync(cancellation).ConfigureAwait(false);
            if (SeedAnswer.Newest(answers) is { } cluster)
            {
                return cluster;
            }

            var verdict = BootstrapRule.Together(
                _self, listed, [.. ownEntries.Select(entry => SeedAnswer.Of(entry, published)), .. answers]);

            // The others need this node's agreement, so one that is called, or may still be, stops them all.
            published = caller is not null || !hasListened ? undecided
                : verdict.Voters.IsEmpty ? published : Describe(verdict.Voters);
            network.Publish(published);
            if (hasListened && caller is not null)
            {
                RefuseForCaller(caller, isFinal: !verdict.Voters.IsEmpty);
            }
            else if (verdict.Obstacle is not null)
            {
                Report($"{verdict.Obstacle}. All initial voters must run with the same seed nodes and settings.");
            }
            else if (hasListened && ++agreed >= AgreedRounds)
            {
                log.Inform($"{_self.Id} found none; bootstrapping a new cluster of "
                    + string.Join(", ", verdict.Voters.Select(static voter => voter.Id)));
                return published;
            }
        }
    }

    /// <summary>Asks until a node is in a cluster, or nothing suggests that there is one or will soon be.</summary>
    /// <param name="listens">Whether to wait for callers, because the node would otherwise bootstrap.</param>
    public async Task<SeedAnswer[]> UnlessFoundAsync(bool listens, CancellationToken cancellation)
    {
        for (Address[] starting = []; ; await Task.Delay(Pause, cancellation).ConfigureAwait(false))
        {
            var (answers, caller, hasListened) = await AskAsync(cancellation).ConfigureAwait(false);

            // A node that is busy with its start may miss a question.
            var awaited = Array.FindAll(answers, answer => answer.State is SeedState.Starting or SeedState.Empty
                || (answer.MayHaveData && starting.Contains(answer.Node)));
            starting = Array.ConvertAll(awaited, static answer => answer.Node);
            network.Await(starting);
            if (SeedAnswer.Newest(answers) is not null)
            {
                return answers;
            }

            if (listens && hasListened && caller is not null)
            {
                RefuseForCaller(caller, isFinal: false);
            }
            else if (awaited.Length > 0)
            {
                Report($"{string.Join<SeedAnswer>("; ", awaited)}.");
            }
            else if (hasListened || !listens)
            {
                return answers;
            }
        }
    }

    private ClusterInfo Describe(ImmutableArray<ReplicaAddress> voters) => own with
    {
        Founder = voters[0].Id,
        Replicas = voters,
        InitialVoters = [.. voters.Select(static voter => voter.Id)],
    };

    /// <returns>The answers, a member that has called, and whether every running member has had time to call.</returns>
    private async Task<(SeedAnswer[] Answers, string? Caller, bool HasListened)> AskAsync(
        CancellationToken cancellation)
    {
        // A server listens only from the end of its first round. A round takes long if a node is silent.
        if (++_round == 2)
        {
            _listening.Start();
        }

        var hasListened = _round > Rounds || _listening.Elapsed > Rounds * Round;

        // A caller counts only if it has preceded the questions, because the others may have just formed a cluster.
        var wasCalled = network.FindCaller(_emptyNodes) is not null;
        var answers = await network.AskAsync(cancellation).ConfigureAwait(false);
        var empty = answers.Select(static answer => answer.Replica).OfType<ReplicaAddress>();
        _emptyNodes = [.. empty.Union(_emptyNodes).Take(ClusterInfo.MaxReplicas)];

        // A node that bootstraps with others does not give way, so this one must not let it go first.
        network.Await(answers.Where(static answer => answer is { MayHaveData: true, State: not SeedState.Empty })
            .Select(static answer => answer.Node));
        var caller = record.Caller ?? (wasCalled ? network.FindCaller(_emptyNodes) : null);
        return (Array.ConvertAll(answers, answer => answer.IsSeed ? Remember(answer) : answer), caller, hasListened);
    }

    private SeedAnswer Remember(SeedAnswer answer)
    {
        if (answer.State == SeedState.Down)
        {
            return _remembered.TryGetValue(answer.Node, out var last) && _round <= last.Round + RememberedRounds
                ? last.Answer
                : answer;
        }

        _remembered.Remove(answer.Node);
        if (answer is { State: SeedState.Listening or SeedState.Starting } or { Cluster.InitialVoters.Length: > 0 })
        {
            _remembered[answer.Node] = (answer, _round);
        }

        return answer;
    }

    /// <summary>Nodes that start together normally wait for a few seconds, so that is no warning.</summary>
    private void Report(string obstacle) => Log($"{_self.Id} waits, because {obstacle}", _round > 2 * QuietRounds);

    /// <param name="isFinal">Whether the node has heard from all others, so that none will lead to the cluster.</param>
    private void RefuseForCaller(string caller, bool isFinal)
    {
        record.SetCaller(caller, log.Warn);
        var line = $"{StartAdvice.ForCaller(_self.Id, caller, terms)}. To bootstrap a separate cluster, stop the "
            + $"members of that one{record.AndDelete}, and restart this node";
        Log(isFinal ? throw new ConfigurationException(line) : line, isWarning: true);
    }

    private void Log(string line, bool isWarning)
    {
        if (_reported != (line, isWarning))
        {
            _reported = (line, isWarning);
            (isWarning ? log.Warn : log.Inform)(line);
        }
    }
}
