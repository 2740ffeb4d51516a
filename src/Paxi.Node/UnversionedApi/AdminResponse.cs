using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Administration;
using Paxi.Actors.Epochs;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>The REST form of a result of <see cref="ReplicaAdmin"/>: a line of text, or a JSON document.</summary>
internal sealed record AdminResponse(int Code, string? Text, bool IsJson = false)
{
    public static AdminResponse Empty { get; } = new(StatusCodes.Status200OK, null);

    public static AdminResponse Ok(string text) => new(StatusCodes.Status200OK, text);

    public static AdminResponse Json(string json) => new(StatusCodes.Status200OK, json, IsJson: true);

    public static AdminResponse Accepted(string text) => new(StatusCodes.Status202Accepted, text);

    public static AdminResponse Invalid(string usage) => new(StatusCodes.Status400BadRequest, usage);

    public static AdminResponse Forbidden(string reason) => new(StatusCodes.Status403Forbidden, reason);

    public static AdminResponse Conflict(string reason) => new(StatusCodes.Status409Conflict, reason);

    public static AdminResponse Unavailable(string reason) => new(StatusCodes.Status503ServiceUnavailable, reason);

    /// <summary>Null if the change is done.</summary>
    public static AdminResponse? FailureOf(ChangeEnded ended) => ended.Outcome switch
    {
        ChangeOutcome.Done => null,
        ChangeOutcome.Refused => Conflict(ended.Reason),
        _ => Unavailable(ended.Reason),
    };

    /// <summary>Checks the method, runs <paramref name="serve"/>, and sends its response.</summary>
    /// <param name="silence">The text of the response if the replica does not answer.</param>
    public static async Task SendAsync(
        HttpContext context, RestPath path, bool changes, Func<Task<AdminResponse>> serve,
        string silence = ReplicaAdmin.NoAnswer)
    {
        if (!Answers.Takes(context.Request.Method, changes))
        {
            await Answers.NotAKeyAsync(context, path.Segment, changes);
            return;
        }

        AdminResponse response;
        try
        {
            response = await serve();
        }
        catch (AdminRefusedException refusal)
        {
            response = Conflict(refusal.Message);
        }
        catch (AskTimeoutException)
        {
            response = Unavailable(silence);
        }

        if (response.Text is null)
        {
            context.Response.ContentLength = 0;
        }
        else if (response.IsJson)
        {
            context.Response.ContentType = "application/json";
            await context.Response.WriteAsync(response.Text, context.RequestAborted);
        }
        else
        {
            await Answers.TextAsync(context, response.Code, response.Text);
        }
    }
}
