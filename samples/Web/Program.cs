using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddPaxiClient();
builder.Services.AddHealthChecks().AddPaxi();

var app = builder.Build();
app.MapHealthChecks("/ready");
app.MapPost("/seats/{seat}/{guest}", async (string seat, string guest, IPaxiClient paxi, CancellationToken aborted) =>
{
    var swap = await paxi.CompareAndSetAsync($"seat/{seat}", expected: null, guest, aborted);
    return swap.Swapped ? Results.Text("yours") : Results.Text($"taken by {swap.Previous}", statusCode: 409);
});
app.Run();
