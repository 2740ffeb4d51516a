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
    public Task CreateEmptyAsync() => RunAsync(() => founder.RequestAsync(_request), Timeout);

    /// <returns>False if the cluster exists, but was not created from this file.</returns>
    /// <exception cref="PaxiException">No cluster is known to exist.</exception>
    public async Task<bool> CreateAsync(InitialStateFile file)
    {
        var request = _request with { Restores = true, State = file.State };
        var cluster = await RunAsync(AskAsync, Timeout + ((file.State.Length >> 20) * s_timePerMegabyte));
        return cluster.Source == file.State.Source;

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

                sent = answer.NextPart;
                answer = await founder.UploadAsync(file.Read(sent));
            }

            return answer;
        }
    }

    /// <summary>Whether a running cluster was created from this file. False if that cannot be found out.</summary>
    public async Task<bool> IsCreatedFromAsync(string source)
    {
        try
        {
            return (await founder.RequestAsync(new BootstrapRequest { Restores = true })).Source == source;
        }
        catch (DeniedException)
        {
            return false;
        }
    }

    private async Task<BootstrapAnswer> RunAsync(Func<Task<BootstrapAnswer>> ask, TimeSpan limit)
    {
        try
        {
            var outcome = await BootstrapCall.RunAsync(ask, limit, cancellation);
            return outcome switch
            {
                { Exists: true } => outcome.Last,
                { MayHaveProposed: true } => throw new PaxiUnknownOutcomeException(Replies.Unknown(outcome.Problem)),
                _ => throw new PaxiFailedException(Replies.Failed(outcome.Problem)),
            };
        }
        catch (DeniedException denied)
        {
            throw new PaxiFailedException(
                Replies.Failed($"no cluster was created: {denied.Message}", FailureKind.PermissionDenied));
        }
    }
}
