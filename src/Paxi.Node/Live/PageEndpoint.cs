using System.Diagnostics;
using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Live;

/// <summary>
/// The API of the live page, a replica's web dashboard: <c>GET /_paxi/state</c>, and <c>POST
/// /_paxi/fault?at=ID&amp;kind=crash&amp;t=5</c> with the parameters of that fault's own route.
/// </summary>
/// <param name="survey">A <see cref="SurveyActor"/>.</param>
/// <param name="faultsOf">Returns the fault endpoint of a replica, or null if the ID is not in the cluster.</param>
internal sealed class PageEndpoint(IActorRef survey, Func<ReplicaId, Task<AdminEndpoint?>> faultsOf)
{
    private const string Prefix = "_paxi/";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The wait for a node to say whether it takes faults.</summary>
    private static readonly TimeSpan FaultsTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>How long the state is cached for all viewers: a little less than their polling interval.</summary>
    private static readonly TimeSpan StateAge = TimeSpan.FromMilliseconds(800);

    private readonly Lock _gate = new();
    private Task<SurveyActor.Seen>? _state;
    private long _asked;

    /// <summary>Creates the endpoint, and starts the reporter and survey actors.</summary>
    /// <param name="local">Sends a command to this replica only.</param>
    /// <param name="regions">The name of each zone's region, from zone 1 on; empty for none.</param>
    public static PageEndpoint Start(
        ActorSystem system, ReplicaHandle replica, ReplicaAccess access, Func<ClusterInfo> roster, SendCommand local,
        IReadOnlyList<string> regions, PaxiSettings settings)
    {
        var paths = new ReplicaPaths(system);
        var own = ((ExtendedActorSystem)system).Provider.DefaultAddress;
        system.ActorOf(ReporterActor.Props(replica, roster, paths, TakesFaults), ReporterActor.Name);
        var health = new HealthSummary(access, settings.Section);
        var survey = system.ActorOf(SurveyActor.Props(access, roster, paths, regions, health), SurveyActor.Name);
        return new PageEndpoint(survey, FaultsOfAsync);

        bool TakesFaults(IActorRef sender) =>
            access.Admin && (!settings.Access.IsLocalOnly(Permissions.Faults) || LocalMachine.Has(sender, own));

        async Task<AdminEndpoint?> FaultsOfAsync(ReplicaId id)
        {
            var known = roster();
            if (known.Find(id) is not { } place)
            {
                return null;
            }

            var refusal = access.Admin ? await WhyNoFaultsAsync(paths.Of(place, ReporterActor.Name), id) : null;
            var there = access with
            {
                Self = id,
                Members = [.. known.Replicas.Select(static one => one.Id)],
                Replica = paths.Of(place, ReplicaHandle.ReplicaName),
            };
            return new AdminEndpoint(there, local) { Refusal = refusal };
        }
    }

    /// <summary>Null for other <c>/_paxi/</c> paths, which are keys, and for a command sent to <c>/</c>.</summary>
    public static Route? RouteOf(HttpRequest request, RestPath path) =>
        path.Segment.Length == 0 ? (IsNavigation(request) ? Route.Page : null)
        : !path.Segment.StartsWith(Prefix, StringComparison.Ordinal) ? null
        : path.Segment == $"{Prefix}state" ? Route.PageState
        : path.Segment == $"{Prefix}fault" ? Route.PageFault
        : BrowseEndpoint.Serves(path) ? Route.PageKeys
        : PageFiles.Serves(path.Segment) ? Route.Page
        : null;

    public async Task StateAsync(HttpContext context, RestPath path)
    {
        if (!Answers.IsGetOrHead(context.Request.Method))
        {
            await Answers.NotAKeyAsync(context, path.Segment);
            return;
        }

        try
        {
            var state = (await SharedState().WaitAsync(context.RequestAborted)).Json;
            context.Response.Headers.CacheControl = "no-store";
            (context.Response.ContentType, context.Response.ContentLength) = ("application/json", state.Length);
            await ResponseBody.WriteSlicesAsync(context, state);
        }
        catch (AskTimeoutException)
        {
            await Answers.TextAsync(context, StatusCodes.Status503ServiceUnavailable, "the replica is not responding");
        }
    }

    public async Task FaultAsync(HttpContext context, RestPath path)
    {
        if (!HttpMethods.IsPost(context.Request.Method))
        {
            context.Response.Headers.Allow = "POST";
            await Answers.TextAsync(context, StatusCodes.Status405MethodNotAllowed,
                $"/{path.Segment} is reserved and accepts only POST; to access a key with this name, "
                + "use POST / with JSON");
        }
        else if (path.Parameter("kind") is not { } kind || !AdminEndpoint.Changes(path with { Segment = kind }))
        {
            await Answers.TextAsync(
                context, StatusCodes.Status400BadRequest, "kind must be crash, drop, slow, flaky or partition");
        }
        else if (ReplicaId.TryParse(path.Parameter("at"), out var id) && await faultsOf(id) is { } faults)
        {
            await faults.HandleAsync(context, path with { Segment = kind });
        }
        else
        {
            await Answers.TextAsync(context, StatusCodes.Status400BadRequest,
                "at must be the ID of a replica in this cluster, such as 1.2");
        }
    }

    /// <summary>Null only if the replica has said that it takes faults from this one.</summary>
    internal static async Task<AdminResponse?> WhyNoFaultsAsync(IActorRef reporter, ReplicaId id)
    {
        try
        {
            return await reporter.Ask<object>(ReporterActor.FaultsQuestion, FaultsTimeout) is ReporterActor.Allowed
                ? null
                : AdminResponse.Forbidden($"fault injection is disabled at {id}; set paxi.admin = on to allow it. "
                    + "Without users, also open the page on that replica's machine");
        }
        catch (AskTimeoutException)
        {
            return AdminResponse.Unavailable($"{id} did not say whether it takes faults, so none was sent; try again");
        }
    }

    private static bool IsNavigation(HttpRequest request) =>
        Answers.IsGetOrHead(request.Method) && request.ContentLength is null or 0
        && request.Headers.TransferEncoding.Count == 0
        && request.Headers.Accept.ToString().Contains("text/html", StringComparison.OrdinalIgnoreCase);

    private Task<SurveyActor.Seen> SharedState()
    {
        lock (_gate)
        {
            if (_state is null || (_state.IsCompleted && Stopwatch.GetElapsedTime(_asked) > StateAge))
            {
                (_state, _asked) = (survey.Ask<SurveyActor.Seen>(SurveyActor.Look.Instance, RequestTimeout), Stopwatch.GetTimestamp());
            }

            return _state;
        }
    }
}
