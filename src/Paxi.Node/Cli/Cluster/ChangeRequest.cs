using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli.Cluster;

/// <summary>How a <see cref="ChangeRequest"/> ended.</summary>
/// <param name="Text">The replica's response if the change is done, and otherwise the reason.</param>
internal sealed record ChangeResult(ChangeOutcome Outcome, string Text)
{
    /// <summary>Prints the result, and returns the exit status.</summary>
    /// <param name="advice">What the user can do about an unknown outcome.</param>
    /// <param name="parse">Reads the response of a change that is done. It returns null for an invalid one.</param>
    public int Report<T>(CliContext context, string subcommand, string advice, Func<string, T?> parse, Action<T> print)
        where T : class
    {
        if (Outcome == ChangeOutcome.Refused)
        {
            context.Error.WriteLine($"{context.NameOf(subcommand)}: {Text}");
            return ExitStatus.Failed;
        }

        if (Outcome == ChangeOutcome.Done && parse(Text) is { } response)
        {
            print(response);
            return ExitStatus.Good;
        }

        var reason = Outcome == ChangeOutcome.Done ? "the answer cannot be read" : Text;
        context.Error.WriteLine($"{context.NameOf(subcommand)}: {reason}; the change may still complete; {advice}");
        return ExitStatus.Undecided;
    }
}

/// <summary>Requests a change of the voters or of the placement, and waits for its outcome.</summary>
/// <remarks>
/// The replica holds the request until the change ends, because only that response has the reason for a refusal. The
/// replica also decides when a state transfer has stalled. So after the usual timeout, the command keeps waiting for as
/// long as the replica holds the request and reports a joint epoch.
/// </remarks>
/// <param name="query">The parameters of <c>/members</c>, escaped.</param>
internal sealed class ChangeRequest(IClusterAccess cluster, string query)
{
    /// <summary>After the timeout, this many successive polls without a running change end the wait.</summary>
    private const int MaxIdlePolls = 20;

    /// <summary>The JSON to post, if there is any.</summary>
    public string? Body { get; init; }

    /// <summary>The voters that the change removes. If no response shows the outcome, their absence does.</summary>
    public ReplicaId[] Removed { get; init; } = [];

    /// <summary>How much longer than other changes this one may take.</summary>
    public TimeSpan ExtraTime { get; init; }

    public TimeSpan PollInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <param name="drivers">The voters to ask in turn. Each may accept changes only from its own machine.</param>
    /// <exception cref="OperationCanceledException">It was cancelled before anything was requested.</exception>
    public async Task<ChangeResult> SendAsync(IReadOnlyList<ReplicaId> drivers, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var path = FormattableString.Invariant($"/members?{query}&wait={MembersEndpoint.MaxWaitSeconds}");
        var timeout = EpochOptions.Create(cluster.Settings.Section).ChangeTimeout + ExtraTime;
        using var api = new ReplicaApi(
            cluster.CreateHttpClient(), TimeSpan.FromSeconds(MembersEndpoint.MaxWaitSeconds) + ReplicaApi.CallTimeout)
        {
            Substitute = EmbeddedCall.CreateSubstitute(cluster.Admin),
        };
        try
        {
            var answer = await ReplicaApi.AskUntilAllowedAsync(
                drivers, driver => WaitAsync(driver, Send(driver), timeout, cancellation));
            return answer.Problem is { } problem
                ? new(answer.IsUndecided ? ChangeOutcome.Unknown : ChangeOutcome.Refused, problem)
                : new(ChangeOutcome.Done, answer.Body!);
        }
        catch (OperationCanceledException)
        {
            return new(ChangeOutcome.Unknown, "interrupted");
        }

        Task<RestAnswer> Send(ReplicaId driver) => Body is null
            ? api.GetAsync(cluster.Settings.Find(driver), path, cancellation)
            : api.PostAsync(cluster.Settings.Find(driver), path, Body, cancellation);
    }

    /// <summary>Waits for the final response to a request that was sent.</summary>
    public async Task<RestAnswer> WaitAsync(
        ReplicaId driver, Task<RestAnswer> response, TimeSpan timeout, CancellationToken cancellation)
    {
        var clock = Stopwatch.StartNew();
        for (var idlePolls = 0; idlePolls < MaxIdlePolls;)
        {
            var pause = Task.Delay(PollInterval, cancellation);
            var isHeld = await Task.WhenAny(response, pause) != response;
            if (!isHeld && await response is { IsInProgress: false } answer)
            {
                return answer;
            }

            await pause;
            if (isHeld && clock.Elapsed < timeout)
            {
                continue;
            }

            // Releases up to 0.3.0 hold a request for only 2 s, and later ones for at most an hour.
            var members = await cluster.Rest.GetAsync(cluster.Settings.Find(driver), "/members", cancellation);
            var epoch = MembersLine.Parse(members.Body);
            if (!isHeld && Removed.Length > 0 && epoch is { IsJoint: false } && !epoch.Voters.Intersect(Removed).Any())
            {
                return members;
            }

            idlePolls = clock.Elapsed < timeout || (isHeld && epoch is { IsJoint: true }) ? 0 : idlePolls + 1;
        }

        var problem = FormattableString.Invariant($"{driver} reported no outcome in {clock.Elapsed.TotalSeconds:0} s");
        return new RestAnswer(driver, null, problem) { IsUndecided = true };
    }
}
