using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Paxi.Node.HttpCommon;

/// <summary>An error of the versioned API, in the format of RFC 9457. Only 504 has an unknown outcome.</summary>
internal sealed record Problem(int Status, FailureKind Kind, string Detail)
{
    public bool IsUnknown => Status == Status504GatewayTimeout;

    private string OutcomeName => IsUnknown ? "unknown" : "failed";

    public static Problem Of(int status, string detail) => new(status, KindOf(status), detail);

    /// <param name="isRead">Whether the request has no effect even if it is executed.</param>
    public static Problem Of(Reply reply, bool isRead) => new(
        reply.Outcome == Outcome.Unknown && !isRead ? Status504GatewayTimeout : StatusOf(reply),
        reply.FailureKind,
        reply.Error ?? "");

    public static Problem Of(OverloadedException fault) =>
        new(Status503ServiceUnavailable, FailureKind.Overloaded, fault.Message);

    public Task SendAsync(HttpContext context)
    {
        SetHeaders(context.Response);
        return JsonBody.SendAsync(context, Write, "application/problem+json");
    }

    public void SetHeaders(HttpResponse response)
    {
        response.StatusCode = Status;
        response.Headers["Outcome"] = OutcomeName;
        response.Headers["Paxi-Failure"] = FailureNames.Of(Kind);
    }

    public void Write(Utf8JsonWriter json)
    {
        json.WriteNumber("status", Status);
        json.WriteString("title", ReasonPhrases.GetReasonPhrase(Status));
        json.WriteString("kind", FailureNames.Of(Kind));
        json.WriteString("outcome", OutcomeName);

        // The conversion replaces the bytes of a binary key that the message may name.
        json.WriteString("detail", Encoding.UTF8.GetBytes(Detail));
    }

    private static FailureKind KindOf(int status) => status switch
    {
        Status401Unauthorized or Status403Forbidden => FailureKind.PermissionDenied,
        Status404NotFound or Status409Conflict or Status410Gone or Status412PreconditionFailed =>
            FailureKind.FailedPrecondition,
        Status408RequestTimeout or Status504GatewayTimeout => FailureKind.TimedOut,
        Status503ServiceUnavailable => FailureKind.Unavailable,
        _ => FailureKind.Invalid,
    };

    private static int StatusOf(Reply reply) => ((reply.Store as StoreRefusal)?.Fault, reply.FailureKind) switch
    {
        (StoreFault.Compacted, _) => Status410Gone,
        (StoreFault.TooLarge, _) => Status413PayloadTooLarge,

        // The replica granted the lease for this request, and an outage outlasted it.
        (StoreFault.NoSuchLease, _) => Status503ServiceUnavailable,
        (_, FailureKind.Invalid) => Status400BadRequest,
        (_, FailureKind.PermissionDenied) => Status403Forbidden,
        (_, FailureKind.FailedPrecondition) => Status409Conflict,
        (_, FailureKind.Unsupported) => Status501NotImplemented,
        (_, FailureKind.StoreFull) => Status507InsufficientStorage,
        _ => Status503ServiceUnavailable,
    };
}
