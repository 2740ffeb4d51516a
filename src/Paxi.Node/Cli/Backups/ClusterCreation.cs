using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>Creates the cluster of a restore, with or without keys. StagedState.cs describes the procedure.</summary>
/// <param name="timeout">How long to wait for the initial voters; null for the default of a bootstrap.</param>
internal sealed class ClusterCreation(
    FounderClient founder, bool confirmsSingleVoter, TimeSpan? timeout, CancellationToken cancellation)
{
    /// <summary>The keys are given this long for each megabyte to reach all voters, and to be installed.</summary>
    private static readonly TimeSpan s_timePerMegabyte = TimeSpan.FromSeconds(1);

    private readonly BootstrapRequest _request = new() { ConfirmsSingleVoter = confirmsSingleVoter };

    private TimeSpan Timeout => timeout ?? BootstrapCall.DefaultTimeout;

    /// <exception cref="PaxiException">No cluster is known to exist.</exception>
    /// <exception cref="OtherRestoreException">The cluster was created with keys.</exception>
    public async Task CreateEmptyAsync()
    {
        if (await RunAsync(() => founder.RequestAsync(_request), Timeout) is { IsCreated: true, Last.Source: not null })
        {
            throw new OtherRestoreException();
        }
    }

    /// <summary>The answer has the founder's size of the history, unless a cluster exists by then.</summary>
    /// <exception cref="PaxiException">No founder has answered.</exception>
    public async Task<BootstrapAnswer> AskForHistoryAsync()
    {
        var request = _request with { Restores = true, AsksForHistory = true };
        return (await RunAsync(() => founder.RequestAsync(request), Timeout)).Last;
    }

    /// <returns>False if the cluster has existed before, or was created empty.</returns>
    /// <exception cref="PaxiException">No cluster is known to exist.</exception>
    /// <exception cref="OtherRestoreException">The cluster was created from another file.</exception>
    public async Task<bool> CreateAsync(InitialStateFile file)
    {
        var request = _request with { Restores = true, State = file.State };
        var hasUploaded = false;
        var outcome = await RunAsync(AskAsync, Timeout + ((file.State.Length >> 20) * s_timePerMegabyte));

        // A replica that restarts with its data also seems to wait, and may not answer. But it asks for no part.
        var mayHaveProposed = outcome.HasProposed || (outcome.LacksAnswer && hasUploaded);
        if (!mayHaveProposed || outcome.Last.Source is not { } source)
        {
            return false;
        }

        return source == file.State.Source ? true : throw new OtherRestoreException();

        async Task<BootstrapAnswer> AskAsync()
        {
            var answer = await founder.RequestAsync(request);

            // An upload that has to start again does so with the next request, so that the timeout applies.
            for (var sent = -1L; answer.State == BootstrapState.NeedsPart;)
            {
                if (answer.NextPart <= sent || answer.NextPart >= file.State.Parts)
                {
                    break;
                }

                (sent, hasUploaded) = (answer.NextPart, true);
                answer = await founder.UploadAsync(file.Read(sent));
                if (sent == file.State.Parts - 1 && answer.State == BootstrapState.Waiting)
                {
                    return await founder.RequestAsync(request);
                }
            }

            return answer;
        }
    }

    /// <summary>Whether a running cluster was created from this file. False if that cannot be found out.</summary>
    public async Task<bool> IsCreatedFromAsync(string source) => await founder.FindSourceAsync(Timeout) == source;

    private async Task<BootstrapOutcome> RunAsync(Func<Task<BootstrapAnswer>> ask, TimeSpan limit)
    {
        var mayExist = false;
        try
        {
            var outcome = await BootstrapCall.RunAsync(AskAsync, limit, cancellation);
            return outcome switch
            {
                { Exists: true } or { Last.State: BootstrapState.Described } => outcome,
                { MayExist: true } => throw new PaxiUnknownOutcomeException(Replies.Unknown(outcome.Problem)),
                _ => throw new PaxiFailedException(Replies.Failed(outcome.Problem)),
            };
        }
        catch (DeniedException denied) when (mayExist)
        {
            throw new PaxiUnknownOutcomeException(
                Replies.Unknown($"it is unknown whether the cluster was created: {denied.Message}"));
        }
        catch (DeniedException denied)
        {
            throw new PaxiFailedException(
                Replies.Failed($"no cluster was created: {denied.Message}", FailureKind.PermissionDenied));
        }

        async Task<BootstrapAnswer> AskAsync()
        {
            var answer = await ask();
            mayExist |= answer.State is BootstrapState.Proposed or BootstrapState.Pending or BootstrapState.Unanswered;
            return answer;
        }
    }
}

/// <summary>The request has completed a cluster for which the founders had voted in another restore.</summary>
internal sealed class OtherRestoreException() : InvalidOperationException(
    "the cluster was created with the keys of another file, because a replica had already voted for that restore; "
    + "to use this file instead, stop the replicas, empty all data directories, and run the command again");
